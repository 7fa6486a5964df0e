---
- name: Check that containers can run on this machine
  ansible.builtin.command:
    argv: [sh, "{{ role_path }}/files/check-containers"]
  vars:
    ansible_become: false
  register: __lab_containers
  run_once: true
  changed_when: false
  failed_when: false
  check_mode: false
  tags: [lab_install]

- name: Stop if containers cannot run
  ansible.builtin.fail:
    msg: "{{ __lab_containers.stderr }}"
  run_once: true
  when: __lab_containers.rc != 0
  tags: [lab_install]

- name: Check that this machine can run a lab
  ansible.builtin.import_tasks: check.yml
  tags: [lab_install]

# `make cluster` selects this tag.
- name: Download Spark while the image builds
  ansible.builtin.import_tasks: download.yml
  tags: [never, lab_download]

- name: Build the hosts' image
  ansible.builtin.import_tasks: image.yml
  tags: [lab_install]

- name: Create the network, ssh key and hosts
  ansible.builtin.import_tasks: hosts.yml
  tags: [lab_run]

- name: Turn off job limits if the hosts cannot enforce them
  when: lab_no_limits_file is truthy and not ansible_check_mode
  ansible.builtin.import_tasks: limits.yml
  tags: [lab_run]
