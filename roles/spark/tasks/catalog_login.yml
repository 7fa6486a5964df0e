---
# A wrong password must not reach the configuration, from which new jobs would read it immediately.
- name: Test the login to the catalog's database after a change of its settings
  become: true
  table_catalog:
    step: login
    url: "{{ spark_catalog_url }}"
    password: "{{ spark_catalog_password }}"
    warehouse: "{{ spark_warehouse_dir }}"
    user: "{{ spark_user }}"
    spark_home: "{{ _spark_version_dir }}"
    conf_dir: "{{ spark_conf_dir }}"
    java: "{{ cluster_spark_java }}"
    repeat: "{{ cluster_option.cluster_repeat_checks }}"
  when: cluster_has_catalog and inventory_hostname in cluster_warehouse_hosts and not ansible_check_mode
  register: __spark_catalog_login
  any_errors_fatal: true

# Duplicates must stop the run before the configuration changes. Spark could not prepare a catalog with a duplicate database.
- name: Constrain an existing schema
  ansible.builtin.include_tasks: {file: catalog_constraints.yml, apply: {tags: [spark_configure]}}
  when: __spark_catalog_login.tested | default(false)
