---
- name: Load the defaults of the role certificates
  ansible.builtin.import_role: {name: certificates, tasks_from: defaults, rolespec_validate: false}

# One reachable master is enough.
- name: Read the credentials from the masters
  become: true
  ignore_unreachable: true
  block:
    - name: Read the secrets
      when: spark_daemons == 'sparkd'
      sparkd_secrets:
        directory: "{{ cluster_master_secrets_dir }}"
        revocations: "{{ cluster_revocations_file }}"
      register: __client_secrets
      no_log: true

    - name: Read the list of revoked tokens
      when: spark_daemons == 'sparkd'
      untrusted_file:
        src: "{{ cluster_revocations_file }}"
        limit: 67108864
      register: __client_revocations
      failed_when: false

    - name: Read the versions of Python and its packages
      python_environments:
        root: "{{ cluster_packages_dir }}"
        python: "{{ spark_python | default(cluster_python, true) }}"
        locks: true
      register: __client_python

    - name: Check whether Spark is configured
      ansible.builtin.stat:
        path: "{{ spark_conf_dir }}/spark-defaults.conf"
        get_checksum: false
      register: __client_configuration

    - name: Read the marker file of the current defaults
      untrusted_file:
        src: "{{ spark_conf_dir }}/.cluster-defaults.json"
      register: __client_defaults_marker
      failed_when: false

    - name: Read the cluster's portable defaults
      untrusted_file:
        src: "{{ spark_conf_dir }}/portable-defaults.conf"
      register: __client_defaults
      failed_when: false

    - name: Read connectors.lock
      when: cluster_has_connectors
      untrusted_file:
        src: "{{ spark_conf_dir }}/connectors.lock"
      register: __client_connectors
      failed_when: false

    - name: Read the web CA
      when: cluster_option.cluster_secure
      certificate_authorities:
        ca_dir: "{{ cluster_ca_dir }}"
        access_dir: "{{ cluster_access_dir }}"
      register: __client_authorities
      no_log: true

    - name: Read the master's certificate
      when: cluster_option.cluster_secure
      certificate_files:
        read: ["{{ cluster_master_web_key }}"]
      register: __client_certificate

- name: Write env.sh, spark-defaults.conf and the credentials to client_dir
  run_once: true
  client_bundle:
  register: __client_bundle

- name: Show how to use the bundle
  run_once: true
  ansible.builtin.debug:
    msg: "{{ __client_bundle.usage }}"
