---
# Start the stopped services: ZooKeeper, masters, workers, history servers, Connect servers. Running services are not touched.

- name: Verify that the inventory matches the cluster
  hosts: "{{ lookup('spark_ha.standalone.required_hosts', resumable=true) }}"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}

# The files of an interrupted switch mix old and new security settings.
- name: Verify that no switch is unfinished
  hosts: zookeeper:spark_masters
  strategy: linear
  gather_facts: false
  tasks:
    - name: Check for the marker file of a switch
      become: true
      ansible.builtin.stat:
        path: /var/lib/spark-ha/switching
        get_checksum: false
      register: __start_switch

    - name: Reject the start during a switch
      when: __start_switch.stat.exists
      ansible.builtin.fail:
        msg: "{{ 'A change of the security settings has not finished. Run ansible-playbook site.yml.' | spark_ha.standalone.runnable }}"

- name: Start the ensemble
  hosts: zookeeper
  strategy: linear
  gather_facts: false
  tasks:
    - name: Start the ZooKeeper servers
      ansible.builtin.import_role: {name: zookeeper, tasks_from: start, rolespec_validate: false}

- name: Start the masters
  hosts: spark_masters
  strategy: linear
  gather_facts: false
  tasks:
    - name: Start the masters
      ansible.builtin.import_role: {name: spark_master, tasks_from: start, rolespec_validate: false}

- name: Start the workers
  hosts: spark_workers
  strategy: linear
  gather_facts: false
  tasks:
    - name: Start the shuffle services
      ansible.builtin.import_role: {name: spark_shuffle, tasks_from: start, rolespec_validate: false}

    - name: Start the workers
      ansible.builtin.import_role: {name: spark_worker, tasks_from: start, rolespec_validate: false}

- name: Start the history servers
  hosts: spark_history
  strategy: linear
  gather_facts: false
  tasks:
    - name: Start the history servers
      ansible.builtin.import_role: {name: spark_history, tasks_from: start, rolespec_validate: false}

- name: Start the Connect servers
  hosts: spark_connect
  strategy: linear
  gather_facts: false
  tasks:
    - name: Start the Connect servers
      ansible.builtin.import_role: {name: spark_connect, tasks_from: start, rolespec_validate: false}

- name: Report the status
  import_playbook: status.yml
  vars:
    status_wait_s: 30
