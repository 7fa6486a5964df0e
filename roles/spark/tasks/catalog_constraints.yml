---
- name: Add unique constraints to the catalog's schema on one host
  become: true
  table_catalog:
    step: constrain
    url: "{{ spark_catalog_url }}"
    password: "{{ spark_catalog_password }}"
    warehouse: "{{ spark_warehouse_dir }}"
    user: "{{ spark_user }}"
    spark_home: "{{ _spark_version_dir }}"
    conf_dir: "{{ spark_conf_dir }}"
    java: "{{ cluster_spark_java }}"
  when: inventory_hostname == cluster_warehouse_hosts | select('in', ansible_play_hosts) | first
  any_errors_fatal: true
