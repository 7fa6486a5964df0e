---
- name: Prepare the Spark archive
  ansible.builtin.import_tasks: distribution.yml
  tags: [spark_install, spark_download]

- name: Prepare the archives of additional Spark versions on the controller
  delegate_to: localhost
  run_once: true
  vars:
    ansible_become: false
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  spark_artifact:
    version: "{{ item }}"
    source: "{{ _spark_extra_source }}"
    cache_dir: "{{ cluster_cache_dir }}"
    mirrors: "{{ cluster_option.spark_mirrors }}"
    checksum: "{{ cluster_option.spark_extra_checksums[item] | default(_spark_checksums[_spark_extra_source][item]) | default('') }}"
  loop: "{{ _spark_extra_versions }}"
  register: __spark_extra
  check_mode: false
  tags: [spark_install, spark_download]

- name: Add the Spark users and groups to /etc/passwd and /etc/group, and install sudo, procps and dbus
  become: true
  spark_account:
  tags: [spark_install]

- name: Distribute sparkd's secrets
  ansible.builtin.import_role: {name: sparkd, tasks_from: secrets, rolespec_validate: false}
  when: spark_daemons == 'sparkd'
  tags: [spark_configure, spark_connect_configure]

- name: Install the Spark archives
  become: true
  artifact_install:
    archive: "{{ item.spark }}"
    dest: "{{ spark_install_root }}/{{ item.spark.name | splitext | first }}"
    mirror: "{{ spark_internal_mirror }}"
  loop: "{{ [spark_artifact] + (__spark_extra.results if _spark_has_extra_versions else []) }}"
  loop_control:
    label: "{{ item.spark.name }}"
  tags: [spark_install]

- name: Install spark_python_packages
  ansible.builtin.include_tasks: {file: packages.yml, apply: {tags: [spark_install, spark_configure]}}
  when: _spark_has_packages
  # spark-env.sh refers to the launcher that these tasks write.
  tags: [spark_install, spark_configure]

- name: Install spark_connectors
  ansible.builtin.include_tasks: {file: connectors.yml, apply: {tags: [spark_configure]}}
  when: cluster_has_connectors
  tags: [spark_configure]

- name: Configure Spark
  ansible.builtin.import_tasks: configure.yml
  tags: [spark_configure]

- name: Test the S3 locations and prepare the catalog
  ansible.builtin.include_tasks: {file: storage.yml, apply: {tags: [spark_configure]}}
  when: __spark_connectors is defined
  tags: [spark_configure]

- name: Build the class data archives
  ansible.builtin.import_tasks: class_archives.yml
