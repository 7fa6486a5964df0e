---
# Each step runs site.yml on the running cluster. The run must start each unit in `once` exactly once, and no other unit.

- name: NONE to ZOOKEEPER
  ansible.builtin.import_playbook: step.yml
  vars:
    step: 2-zookeeper
    once: {ha1: [zookeeper, spark-master], ha2: [zookeeper, spark-worker], ha3: [zookeeper]}

- name: ZOOKEEPER to FILESYSTEM
  ansible.builtin.import_playbook: step.yml
  vars:
    step: 3-filesystem
    once: {ha1: [spark-master], ha2: [spark-worker], ha3: []}

- name: FILESYSTEM to ZOOKEEPER
  ansible.builtin.import_playbook: step.yml
  vars:
    step: 4-zookeeper
    once: {ha1: [spark-master], ha2: [spark-worker], ha3: []}

- name: Add a second master and a second worker
  ansible.builtin.import_playbook: step.yml
  vars:
    step: 5-grown
    once: {ha1: [], ha2: [spark-master, spark-worker], ha3: [spark-worker]}

- name: Remove the leading master
  ansible.builtin.import_playbook: step.yml
  vars:
    step: 6-master-removed
    once: {ha1: [], ha2: [spark-worker], ha3: [spark-worker]}

- name: Change the ZooKeeper secret and directory
  ansible.builtin.import_playbook: step.yml
  vars:
    step: 7-secret
    once: {ha1: [], ha2: [spark-master, spark-worker], ha3: [spark-worker]}

- name: Add a worker without site.yml
  ansible.builtin.import_playbook: ../shared/add_workers.yml
  vars:
    running_inventories:
      - "{{ playbook_dir }}/../shared/inventory"
      - "{{ playbook_dir }}/../change/inventory"
      - "{{ playbook_dir }}/../change/steps/7-secret.yml"
    # This run's groups come from steps/1-none.yml, in which ha3 is not a worker yet.
    job_hosts: [ha2, ha3]
