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

# Each host records the versions of its secrets. A version that no master has would stop the next run, so the masters come first.
- name: Validate and write the masters' secrets
  when: cluster_is_master
  ansible.builtin.include_tasks: masters.yml

- name: Stop a switch if no master has the new secrets
  run_once: true
  when: __sparkd_secrets.replaces_open_secrets and cluster_masters | intersect(ansible_play_hosts) | length == 0
  ansible.builtin.fail:
    msg: All masters have failed, so the other hosts keep their secrets. Fix the masters' errors above, and run site.yml again.

- name: Write the other hosts' secrets
  when: not cluster_is_master
  become: true
  host_files:
    files: "{{ _sparkd_secret_files }}"
  no_log: true

- name: Select the hosts that complete a rotation of the cluster secret
  ansible.builtin.add_host:
    name: "{{ item }}"
    groups: rotating_cluster_secret
  loop: "{{ ansible_play_hosts if 'rotation' in __sparkd_secrets and not ansible_check_mode else [] }}"
  changed_when: false
