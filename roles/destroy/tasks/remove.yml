---
- name: Remove units, versions, configuration and tools
  destroy_paths:
    paths: "{{ _destroy_all_paths }}"
    installed: "{{ _destroy_installed }}"
    emptied: "{{ _destroy_roots }}"
    shared: ["{{ spark_recovery_directory }}"]
    keep: "{{ __destroy_owned.foreign }}"
    stopped: "{{ _destroy_stopped }}"

# During deployment, the role `names` comments out conflicting lines in /etc/hosts. This task also restores those lines.
- name: Remove the cluster's names from /etc/hosts
  etc_hosts:
    entries: []

- name: Remove the accounts of separate users
  when: cluster_option.destroy_data and ('group:' ~ spark_jobs_group in __destroy_owned.accounts or cluster_option.spark_separate_users)
  spark_users:
    directory: "{{ cluster_users_dir }}"
    group: "{{ spark_jobs_group }}"
    spark_user: "{{ spark_user }}"
    purge: true

- name: Remove the users
  ansible.builtin.user:
    name: "{{ item }}"
    state: absent
    remove: "{{ item in __destroy_owned.removable_homes }}"
  loop: "{{ _destroy_users }}"

- name: Remove the groups
  ansible.builtin.group:
    name: "{{ item }}"
    state: absent
  loop: "{{ _destroy_groups }}"
  register: __destroy_group
  # The group cannot be removed if an administrator has made it another user's primary group. That is not an error.
  failed_when:
    - __destroy_group is failed
    - "'primary group' not in (__destroy_group.msg | default(''))"

- name: Update the ownership record
  host_ownership:
    state: "{{ 'absent' if cluster_option.destroy_data else 'released' }}"

- name: Reload systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
