---
- name: "Select the secrets of the step {{ _sparkd_step }}"
  run_once: true
  ansible.builtin.set_fact:
    __sparkd_secrets: "{{ __sparkd_secrets | combine(__sparkd_secrets.rotation[_sparkd_step]) }}"
  no_log: true

# The masters come first, because the next run reads the state of an interrupted rotation from their files.
- name: "Update the masters' cluster secrets for the step {{ _sparkd_step }}"
  when: cluster_is_master
  become: true
  host_files:
    files: "{{ _sparkd_secret_files | spark_ha.standalone.rotated_files(cluster_master_secrets_dir) }}"
  no_log: true

- name: "Update the workers' cluster secrets for the step {{ _sparkd_step }}"
  become: true
  host_files:
    files: "{{ _sparkd_secret_files | spark_ha.standalone.rotated_files }}"
  no_log: true
