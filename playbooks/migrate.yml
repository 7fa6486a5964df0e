---
# Switch the daemon implementation between Apache's and sparkd: ansible-playbook playbooks/migrate.yml -e migrate_to=sparkd
# Fails while applications or drivers are active, unless -e migrate_drain=true makes it wait. Run it again to finish an interrupted switch.

- name: Lock the cluster
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}
    - name: Lock the cluster
      ansible.builtin.import_role: {name: lock, rolespec_validate: false}

- name: Validate the request
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Select the target daemon implementation
      ansible.builtin.include_role:
        name: migrate
        tasks_from: wish

- name: Check the running daemons and applications
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'cluster_hosts') }}"
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Plan the migration
      ansible.builtin.include_role:
        name: migrate
        tasks_from: plan

- name: Observe the masters
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'spark_hosts') }}"
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Start the observer
      ansible.builtin.include_role:
        name: migrate
        tasks_from: watch

- name: Switch the daemons
  import_playbook: ../site.yml
  when: hostvars[groups['spark_masters'][0]].__migrate_needed

- name: Evaluate the migration
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'spark_hosts') }}"
  gather_facts: false
  strategy: linear
  tasks:
    - name: Report the time without a leader
      ansible.builtin.include_role:
        name: migrate
        tasks_from: report
