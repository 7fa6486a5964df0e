---
# This also creates the event log directory, without which no history server or application starts.
- name: Test writes, reads, deletes and conditional writes in each S3 location
  become: true
  host_verify:
    user: "{{ spark_user }}"
    spark_home: "{{ spark_home }}"
    conf_dir: "{{ spark_conf_dir }}"
    s3_locations: "{{ __spark_connectors.s3_locations }}"
    s3_conditional_writes: "{{ __spark_connectors.s3_conditional_writes }}"
    record: /opt/spark-ha/s3-verification.json
    repeat: "{{ cluster_option.cluster_repeat_checks }}"
  when: __spark_connectors.s3_locations | default({}) | length > 0 and not ansible_check_mode
  any_errors_fatal: true

- name: Prepare the catalog
  ansible.builtin.include_tasks: {file: catalog.yml, apply: {tags: [spark_configure]}}
  when: __spark_catalog_login.tested | default(false)
