---
- name: Select the secrets
  ansible.builtin.import_tasks: select_secrets.yml

- name: Prepare the masters for the secrets
  when: cluster_is_master
  ansible.builtin.include_tasks: masters.yml

- name: Write the secrets
  become: true
  host_files:
    files: "{{ _sparkd_secret_files }}"
  no_log: true
