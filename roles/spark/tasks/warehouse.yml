---
- name: Create the warehouse directory
  become: true
  host_files:
    files:
      # Every user who may submit applications can create tables. An existing directory keeps its owner and mode.
      - path: "{{ cluster_warehouse_path }}"
        state: directory
        owner: "{{ spark_user }}"
        group: "{{ spark_submit_group if _spark_is_closed else spark_group }}"
        mode: "{{ '3770' if _spark_is_closed else '3777' }}"
        keep: true
        shared: true
  vars:
    # Separate users share no group whose id is the same on all hosts. Their tables are private, and the sticky bit prevents removal.
    _spark_is_closed: "{{ cluster_option.cluster_secure and not cluster_option.spark_separate_users }}"
