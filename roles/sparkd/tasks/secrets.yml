---
- name: Select the secrets
  ansible.builtin.import_tasks: select_secrets.yml

- name: Add the selected secrets to their history
  run_once: true
  ansible.builtin.set_fact:
    __sparkd_secrets: >-
      {{ __sparkd_secrets | spark_ha.standalone.with_secret_history(
           _sparkd_deployed, now().timestamp(), _sparkd_rotates_gradually, sparkd_cluster_secret) }}
  no_log: true

- name: Prepare the masters for the secrets
  when: cluster_is_master
  ansible.builtin.include_tasks: masters.yml

- name: Write the secrets
  become: true
  host_files:
    files: "{{ _sparkd_secret_files }}"
  no_log: true

- name: Select the hosts that complete a rotation of the cluster secret
  when: "'rotation' in __sparkd_secrets and not ansible_check_mode"
  ansible.builtin.group_by:
    key: rotating_cluster_secret
  changed_when: false
