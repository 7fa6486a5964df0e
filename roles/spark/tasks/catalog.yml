---
- name: Create the catalog's schema on one host, which takes about half a minute
  become: true
  table_catalog:
    step: prepare
    url: "{{ spark_catalog_url }}"
    warehouse: "{{ spark_warehouse_dir }}"
    user: "{{ spark_user }}"
    spark_home: "{{ _spark_version_dir }}"
    conf_dir: "{{ spark_conf_dir }}"
    java: "{{ cluster_spark_java }}"
  when: inventory_hostname == cluster_warehouse_hosts | select('in', ansible_play_hosts) | first
  register: __spark_catalog
  any_errors_fatal: true

- name: Constrain the new parts of the schema
  ansible.builtin.import_tasks: catalog_constraints.yml

- name: Print the statements that register the warehouse's tables
  ansible.builtin.debug:
    msg: "{{ __spark_catalog.statements | join('\n') }}"
  when: __spark_catalog.statements | default([]) | length > 0

- name: Record that the catalog's settings work
  become: true
  table_catalog:
    step: record
    url: "{{ spark_catalog_url }}"
    password: "{{ spark_catalog_password }}"
    warehouse: "{{ spark_warehouse_dir }}"
    user: "{{ spark_user }}"
    spark_home: "{{ _spark_version_dir }}"
    conf_dir: "{{ spark_conf_dir }}"
    java: "{{ cluster_spark_java }}"
