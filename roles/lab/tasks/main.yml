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

# `make cluster` selects this tag. If the download fails, site.yml repeats it and reports the cause.
- name: Download Spark while the image builds
  ansible.builtin.include_role:
    name: spark
    tasks_from: distribution
    rolespec_validate: false
    apply:
      tags: [lab_download]
  vars:
    _spark_background_download_s: 1800
    ansible_async_dir: "{{ lab_dir }}/downloads"
  run_once: true
  when: not ansible_check_mode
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
