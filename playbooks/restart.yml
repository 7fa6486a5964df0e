---
# Restart all services in a rolling restart, which ends the sessions of Spark Connect. ZooKeeper servers and masters restart one at a time:
# stopped and unhealthy members first, the leader last. Workers restart in batches of service_batch_size. With Apache's daemons this fails
# while the leader lists active drivers, unless you add -e accept_driver_loss=true.

- name: Lock the cluster
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}
    - name: Lock the cluster
      ansible.builtin.import_role: {name: lock, rolespec_validate: false}

- name: Check that the hosts are reachable
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'service_hosts') }}"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Test the connections
      ansible.builtin.import_role: {name: preflight, tasks_from: reachable, rolespec_validate: false}

- name: Check for drivers that would be lost
  hosts: spark_masters
  strategy: linear
  gather_facts: false
  tasks:
    - name: Query the masters
      ansible.builtin.import_role: {name: spark_master, tasks_from: check_drivers, rolespec_validate: false}

# Ansible reports an earlier host failure only to plays that match the failed host. Each play below therefore matches all master and
# ZooKeeper hosts. If one of these hosts has failed, the play restarts nothing.
- name: Restart the ensemble
  hosts: zookeeper:spark_masters
  strategy: linear
  gather_facts: false
  tasks:
    - name: Restart the ZooKeeper servers
      ansible.builtin.import_role: {name: zookeeper, tasks_from: restart, rolespec_validate: false}

- name: Restart the masters
  hosts: spark_masters:zookeeper
  strategy: linear
  gather_facts: false
  tasks:
    - name: Restart the masters
      ansible.builtin.import_role: {name: spark_master, tasks_from: restart, rolespec_validate: false}

- name: Restart the workers
  hosts: spark_workers:spark_masters:zookeeper
  strategy: linear
  gather_facts: false
  tasks:
    - name: Restart the shuffle services
      ansible.builtin.import_role: {name: spark_shuffle, tasks_from: restart, rolespec_validate: false}

    - name: Restart the workers
      ansible.builtin.import_role: {name: spark_worker, tasks_from: restart, rolespec_validate: false}

- name: Restart the history servers
  hosts: spark_history:spark_masters:zookeeper
  strategy: linear
  gather_facts: false
  tasks:
    - name: Restart the history servers
      ansible.builtin.import_role: {name: spark_history, tasks_from: restart, rolespec_validate: false}

- name: Restart the Connect servers
  hosts: "{{ 'spark_connect:spark_masters:zookeeper' if groups.get('spark_connect') else '!all' }}"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Restart the Connect servers
      ansible.builtin.import_role: {name: spark_connect, tasks_from: restart, rolespec_validate: false}

- name: Report the status
  import_playbook: status.yml
  vars:
    status_wait_s: 30
