---
- name: Install the shuffle service
  when: cluster_has_shuffle
  ansible.builtin.include_tasks: {file: configure.yml, apply: {tags: [spark_shuffle_configure]}}
  tags: [spark_shuffle_configure]

- name: Start, restart or remove shuffle services
  ansible.builtin.import_role: {name: service, rolespec_validate: false}
  vars:
    _service_spec: "{{ _spark_shuffle_service }}"
    _service_operation: converge
    _service_refresh: "{{ __spark_shuffle_files | default({}) is changed }}"
  tags: [spark_shuffle_run]
