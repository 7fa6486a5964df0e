---
- name: Revoke ssh keys
  ansible.builtin.import_tasks: revoke.yml

- name: Install the ssh client
  host_packages:
    name: openssh-client
  when: cluster_option.ssh_trust_enabled
  become: true
  tags: [ssh_trust_install]

- name: Create the Spark user's ssh key
  ssh_user_key:
    user: "{{ spark_user }}"
    comment: "{{ spark_user }}@{{ inventory_hostname }}"
    fips: "{{ __preflight_verdict.fips | default(false) }}"
    extra_sources: "{{ cluster_option.ssh_trust_extra_sources }}"
  when: cluster_option.ssh_trust_enabled
  become: true
  register: __ssh_trust_key
  tags: [ssh_trust_configure]

- name: Collect the public keys of all hosts
  ansible.builtin.set_fact:
    __ssh_trust_peers: >-
      {{ groups | spark_ha.standalone.ssh_peers_json(hostvars, ansible_play_batch, '__ssh_trust_key', cluster_layout, _ssh_trust_mesh) }}
  run_once: true
  tags: [ssh_trust_configure, ssh_trust_run]

- name: Write authorized_keys and known_hosts
  ssh_peers:
    user: "{{ spark_user }}"
    me: "{{ inventory_hostname }}"
    peers_json: "{{ _ssh_trust_peers }}"
    require_master: "{{ cluster_option.ssh_trust_verify }}"
  when: cluster_option.ssh_trust_enabled
  become: true
  register: __ssh_trust_files
  tags: [ssh_trust_configure]

- name: Verify ssh logins after a change
  ssh_mesh:
    user: "{{ spark_user }}"
    me: "{{ inventory_hostname }}"
    peers_json: "{{ _ssh_trust_peers }}"
    force: "{{ cluster_option.ssh_trust_verify_unchanged }}"
    timeout: "{{ cluster_option.ssh_trust_login_timeout_s }}"
  become: true
  when:
    - cluster_option.ssh_trust_enabled and cluster_option.ssh_trust_verify
    # Check mode writes no keys, so a login could fail although the real run would succeed.
    - not ansible_check_mode
    - __ssh_trust_files.unverified | default(true) or cluster_option.ssh_trust_verify_unchanged
  tags: [ssh_trust_run]
