---
# Reboot the hosts for OS maintenance without an outage: master and ZooKeeper hosts one at a time, then the other hosts in batches of
# service_batch_size. Add -e reboot_upgrade_packages=true to upgrade the packages first. Hosts that are only clients are not rebooted.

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

- name: Plan the reboot
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'service_hosts') }}"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Order the hosts
      ansible.builtin.import_role: {name: reboot, tasks_from: plan, rolespec_validate: false}

- name: Reboot the master and ZooKeeper hosts
  hosts: reboot_control_hosts
  strategy: linear
  serial: 1
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks: &reboot
    - name: Reboot the hosts of this batch
      ansible.builtin.import_role: {name: reboot, rolespec_validate: false}

- name: Reboot the other hosts
  hosts: reboot_other_hosts
  strategy: linear
  serial: "{{ hostvars[groups.reboot_other_hosts[0]].__service_plan.batch_size if 'reboot_other_hosts' in groups else 1 }}"
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks: *reboot

- name: Report the status
  import_playbook: status.yml
  vars:
    status_wait_s: 30
