---
- name: Extract ZooKeeper from the Spark distribution
  when: spark_artifact is not defined
  ansible.builtin.include_role:
    name: spark
    tasks_from: distribution
    rolespec_validate: false

- name: Install ZooKeeper's jars
  when: spark_artifact.zookeeper is defined
  become: true
  artifact_install:
    archive: "{{ spark_artifact.zookeeper }}"
    dest: "{{ _zookeeper_directory }}"
