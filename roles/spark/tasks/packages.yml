---
- name: List the Python environments
  become: true
  python_environments:
    root: "{{ cluster_packages_dir }}"
    python: "{{ _spark_base_python }}"
    locks: "{{ cluster_is_master }}"
  register: __spark_environments

- name: Install the interpreters of python_extra_versions
  become: true
  python_extras: {step: install}
  register: __spark_extra_pythons
  when: cluster_option.python_extra_versions | length > 0
  any_errors_fatal: true

# With run_once, an unreachable master would abort the play despite ignore_unreachable.
- name: Read the lock files from the masters that are not part of this run
  become: true
  python_environments:
    root: "{{ cluster_packages_dir }}"
    locks: true
  delegate_to: "{{ item }}"
  vars:
    ansible_connection: "{{ lookup('spark_ha.standalone.delegate_connection') }}"
  loop: "{{ groups['spark_masters'] | reject('in', ansible_play_hosts) if inventory_hostname == ansible_play_hosts[0] else [] }}"
  register: __spark_other_masters
  ignore_unreachable: true
  when: (cluster_option.spark_python_packages + cluster_option.python_extra_versions) | length > 0

- name: Resolve and download spark_python_packages on the controller
  run_once: true
  python_packages: {step: plan}
  register: __spark_packages

- name: Install the Python environments
  become: true
  python_packages: {step: install}
  when: __spark_packages.archives is defined
  # No host may activate an environment that another host lacks.
  any_errors_fatal: true

- name: Activate the current Python environment
  become: true
  python_packages: {step: activate}
