---
- name: Verify that this run does not also change the catalog
  become: true
  table_catalog:
    step: require_unchanged
    url: "{{ spark_catalog_url }}"
    password: "{{ spark_catalog_password }}"
    warehouse: "{{ spark_warehouse_dir }}"
    user: "{{ spark_user }}"
    spark_home: "{{ _spark_version_dir }}"
    conf_dir: "{{ spark_conf_dir }}"
    java: "{{ cluster_spark_java }}"
  when: cluster_has_catalog and inventory_hostname in cluster_warehouse_hosts
  check_mode: false
