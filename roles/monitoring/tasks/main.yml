---
- name: Find the masters that are reachable and deployed
  when: cluster_option.cluster_secure and cluster_is_master
  become: true
  ignore_unreachable: true
  tags: [monitoring_configure]
  ansible.builtin.stat:
    path: "{{ cluster_tls_dir }}/expiry.json"
  register: __monitoring_deployed
  failed_when: false

- name: Read the secrets from which the tokens are derived
  when: __monitoring_deployed.stat.mode is defined
  become: true
  tags: [monitoring_configure]
  sparkd_secrets:
    directory: "{{ cluster_master_secrets_dir }}"
    names: [cluster, rest, rest_keys, history]
    revocations: "{{ cluster_revocations_file }}"
  no_log: true
  register: __monitoring_secrets

- name: Reject secrets that may be outdated
  when: _monitoring_selected.problem | length > 0
  run_once: true
  tags: [monitoring_configure]
  ansible.builtin.fail:
    msg: "{{ _monitoring_selected.problem | spark_ha.standalone.runnable }}"

- name: Read the credentials of a secure cluster
  when: cluster_option.cluster_secure
  run_once: true
  delegate_to: "{{ _monitoring_source }}"
  become: true
  tags: [monitoring_configure]
  block:
    - name: Read the CA certificate
      ansible.builtin.slurp:
        src: "{{ cluster_access_dir }}/web-ca.pem"
      register: __monitoring_ca

- name: Read the masters' lists of revoked tokens
  when: cluster_option.cluster_secure and cluster_is_master
  become: true
  ignore_unreachable: true
  tags: [monitoring_configure]
  untrusted_file:
    src: "{{ cluster_revocations_file }}"
    limit: 67108864
  register: __monitoring_revocations
  failed_when: false

- name: Write the Prometheus and Grafana files
  run_once: true
  delegate_to: localhost
  vars:
    ansible_become: false
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  tags: [monitoring_configure]
  block:
    - name: Copy the Grafana dashboard
      ansible.builtin.copy:
        src: "{{ _monitoring_examples }}/grafana"
        dest: "{{ monitoring_dir | spark_ha.standalone.writable('monitoring_dir') }}/"
        mode: "0644"
        directory_mode: "0755"

    - name: Create the directories for rules, targets and Alertmanagers
      ansible.builtin.file:
        path: "{{ monitoring_dir }}/{{ item }}"
        state: directory
        mode: "0755"
      loop: [rules, targets, alertmanagers]

    # Alert texts mention playbooks by path. If this project is installed as a collection, the filter replaces each path with the
    # playbook's fully qualified name.
    - name: Copy the alerting rules
      ansible.builtin.copy:
        dest: "{{ monitoring_dir }}/rules/{{ item | basename }}"
        content: "{{ lookup('ansible.builtin.file', item, rstrip=false) | spark_ha.standalone.runnable(inventory=false) }}"
        mode: "0644"
      loop: "{{ query('ansible.builtin.fileglob', _monitoring_examples ~ '/rules/*.yml') | sort }}"
      loop_control:
        label: "{{ item | basename }}"

    - name: Write the cluster's scrape targets
      ansible.builtin.copy:
        dest: "{{ monitoring_dir }}/targets/{{ _monitoring_file }}"
        content: "{{ _monitoring_targets | rejectattr('labels.job', 'in', _monitoring_tls_jobs) | to_nice_json }}\n"
        mode: "0644"

    - name: Write the cluster's list of Alertmanagers
      ansible.builtin.copy:
        dest: "{{ monitoring_dir }}/alertmanagers/{{ _monitoring_file }}"
        content: "{{ _monitoring_alertmanagers | to_nice_json }}\n"
        mode: "0644"

    - name: Write the files of a secure cluster
      when: cluster_option.cluster_secure
      ansible.builtin.import_tasks: secure.yml

    - name: Remove the files of a cluster that is no longer secure
      when: not cluster_option.cluster_secure
      ansible.builtin.file:
        path: "{{ _monitoring_secure_dir }}"
        state: absent

    - name: Find the secure clusters that share the directory
      ansible.builtin.find:
        paths: ["{{ monitoring_dir }}"]
        patterns: [secure-*]
        file_type: directory
      register: __monitoring_found

    - name: Write prometheus.yml
      ansible.builtin.template:
        src: "{{ cluster_templates }}/monitoring/prometheus.yml.j2"
        dest: "{{ monitoring_dir }}/prometheus.yml"
        mode: "0644"

    - name: Show the command that starts Prometheus
      ansible.builtin.debug:
        msg: "prometheus --config.file={{ monitoring_dir | realpath }}/prometheus.yml"
