---
# destroy_data and the paths can differ between hosts.
- name: Determine which data is removed from each host
  ansible.builtin.set_fact:
    __destroy_data_notice: "{{ _destroy_data_notice }}"
  tags: [always]

- name: Require the cluster's name as confirmation
  ansible.builtin.assert:
    that: destroy_confirm | string == cluster_name | string
    quiet: true
    fail_msg: >-
      {{ 'destroy_confirm is ' ~ destroy_confirm if destroy_confirm else 'destroy_confirm is not set' }}. {{ _destroy_announcement }}
      To confirm, add -e destroy_confirm={{ cluster_name }}
  run_once: true
  tags: [always]

# No host is contacted before the confirmation.
- name: Check the security setting
  ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}

- name: Lock the cluster
  ansible.builtin.import_role: {name: lock, rolespec_validate: false}

- name: Show what is removed and what is kept
  ansible.builtin.debug:
    msg: "{{ _destroy_announcement }}"
  run_once: true
  tags: [always]

- name: Find a Python interpreter
  ansible.builtin.import_role: {name: python, tasks_from: before_removal, rolespec_validate: false}
  vars:
    _python_needed_for: "{{ (_destroy_spark_data + _destroy_zookeeper_data_paths) if cluster_option.destroy_data else [] }}"

- name: Stop the services
  ansible.builtin.import_tasks: stop.yml
  become: true
  tags: [destroy_run]

- name: Remove the installed files
  ansible.builtin.import_tasks: remove.yml
  become: true
  tags: [destroy_install]

# This task must be last. It may remove the Python that Ansible's modules use on the host.
- name: Remove the Python link
  ansible.builtin.import_role: {name: python, tasks_from: remove, rolespec_validate: false}
  tags: [destroy_install]
