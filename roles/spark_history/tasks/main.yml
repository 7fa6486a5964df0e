---
- name: Install the systemd unit and the options of the history server
  when: cluster_is_history
  become: true
  host_files:
    files: "{{ _spark_history_files + _spark_history_directories }}"
  vars:
    _spark_history_files:
      - path: "{{ _spark_history_unit_file }}"
        content: "{{ lookup('spark_ha.standalone.template', 'systemd/spark-history.service.j2') }}"
      - path: "{{ _spark_history_options_file }}"
        secret_content: "{{ _spark_history_options | spark_ha.standalone.java_argument_file }}"
        group: "{{ spark_group }}"
        mode: "0640"
    _spark_history_directories: >-
      {{ _spark_history_store | spark_ha.standalone.file_entries(state='directory', owner=spark_user, group=spark_group, mode='0750') }}
  register: __spark_history_files
  tags: [spark_history_configure]

- name: Start, restart or remove history servers
  ansible.builtin.import_role: {name: service, rolespec_validate: false}
  vars:
    _service_spec: "{{ _spark_history_service }}"
    _service_operation: converge
    _service_refresh: "{{ __spark_history_files | default({}) is changed }}"
  tags: [spark_history_run]
