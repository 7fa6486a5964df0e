---
- name: Install the jar that gives each session its own cache
  when: cluster_is_connect
  become: true
  ansible.builtin.copy:
    src: cache-cleaner.jar
    dest: "{{ _spark_connect_jar }}"
    owner: root
    group: root
    mode: "0644"
  register: __spark_connect_jar
  tags: [spark_connect_configure]

- name: Write spark-connect.service, connect.conf and a secure cluster's TLS proxy and token files
  when: cluster_is_connect
  become: true
  connect_server:
  register: __spark_connect_files
  tags: [spark_connect_configure]

- name: Start, restart or remove Connect servers
  ansible.builtin.import_role: {name: service, rolespec_validate: false}
  vars:
    _service_spec: "{{ _spark_connect_service }}"
    _service_operation: converge
    _service_refresh: "{{ __spark_connect_files | default({}) is changed or __spark_connect_jar | default({}) is changed }}"
  tags: [spark_connect_run]
