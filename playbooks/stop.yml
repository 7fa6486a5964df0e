---
# Stop all services, which kills running applications. With Apache's daemons this fails while the leader lists active drivers, unless you
# add -e accept_driver_loss=true.

- name: Lock the cluster
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}
    - name: Lock the cluster
      ansible.builtin.import_role: {name: lock, rolespec_validate: false}

- name: Check for drivers that would be lost
  hosts: spark_masters
  strategy: linear
  gather_facts: false
  tasks:
    - name: Query the masters
      ansible.builtin.import_role: {name: spark_master, tasks_from: check_drivers, rolespec_validate: false}

- name: Stop the Connect servers
  hosts: spark_connect
  strategy: linear
  gather_facts: false
  tasks:
    - name: Stop the Connect servers
      ansible.builtin.import_role: {name: spark_connect, tasks_from: stop, rolespec_validate: false}

- name: Stop the workers
  hosts: spark_workers
  strategy: linear
  gather_facts: false
  tasks:
    - name: Stop the workers
      ansible.builtin.import_role: {name: spark_worker, tasks_from: stop, rolespec_validate: false}

    - name: Stop the shuffle services
      ansible.builtin.import_role: {name: spark_shuffle, tasks_from: stop, rolespec_validate: false}

- name: Stop the masters
  hosts: spark_masters
  strategy: linear
  gather_facts: false
  tasks:
    - name: Stop the masters
      ansible.builtin.import_role: {name: spark_master, tasks_from: stop, rolespec_validate: false}

- name: Stop the history servers
  hosts: spark_history
  strategy: linear
  gather_facts: false
  tasks:
    - name: Stop the history servers
      ansible.builtin.import_role: {name: spark_history, tasks_from: stop, rolespec_validate: false}

- name: Stop the ensemble
  hosts: zookeeper
  strategy: linear
  gather_facts: false
  tasks:
    - name: Stop the ZooKeeper servers
      ansible.builtin.import_role: {name: zookeeper, tasks_from: stop, rolespec_validate: false}
