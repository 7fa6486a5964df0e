---
# Restore the masters' state store from a backup: ansible-playbook playbooks/restore.yml -e restore_from=FILE
# Add -e restore_host=MASTER if FILE is a daily backup on that master.
# Use it if the store is empty, was rebuilt or holds the wrong data. A store with unfinished work is not overwritten.
# The masters and the Connect servers stop briefly. Idle workers whose cluster id differs from the backup's are reset.
# --check shows the plan. It is safe to run the playbook again with the same backup.

- name: Lock the cluster
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  gather_facts: false
  strategy: linear
  tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}
    - name: Lock the cluster
      ansible.builtin.import_role: {name: lock, rolespec_validate: false}

- name: Check the workers
  hosts: spark_workers
  gather_facts: false
  strategy: linear
  tasks:
    - name: Read each worker's cluster id and epoch
      ansible.builtin.include_role:
        name: restore
        tasks_from: check_workers

- name: Plan the restore
  hosts: "{{ lookup('spark_ha.standalone.required_hosts', 'spark_masters') }}"
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Validate the backup and the store
      ansible.builtin.include_role:
        name: restore
        tasks_from: check_restorable

# The restored records do not contain the applications of these servers.
- name: Stop the Connect servers
  hosts: spark_connect
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Stop the Connect servers
      when: not ansible_check_mode and not (hostvars[groups['spark_masters'] | first].__restore_seen.stdout | from_json).already_restored
      ansible.builtin.include_role: {name: spark_connect, tasks_from: stop, rolespec_validate: false}

- name: Restore the records
  hosts: spark_masters
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Stop the masters, import the records, and start the masters
      when: not ansible_check_mode
      ansible.builtin.include_role:
        name: restore
        tasks_from: bring_back

- name: Move the workers to the restored cluster
  hosts: spark_workers
  gather_facts: false
  strategy: linear
  tasks:
    - name: Reset idle workers that have another cluster id
      when: not ansible_check_mode
      ansible.builtin.include_role:
        name: restore
        tasks_from: reset_workers

- name: Start the Connect servers
  hosts: spark_connect
  gather_facts: false
  strategy: linear
  tasks:
    - name: Start the Connect servers
      when: not ansible_check_mode
      ansible.builtin.include_role: {name: spark_connect, tasks_from: start, rolespec_validate: false}

# An unhealthy cluster does not fail the run here. The last play shows the restore report first, and fails afterwards.
- name: Wait for a healthy cluster
  import_playbook: status.yml
  when: not ansible_check_mode
  vars:
    status_wait_s: 60
    status_must_be_healthy: false

- name: Report the result
  hosts: spark_masters
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: List the workers and drivers that need attention
      when: not ansible_check_mode
      ansible.builtin.include_role:
        name: restore
        tasks_from: report
