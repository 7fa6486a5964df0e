---
# Runs the slow commands from the README's table as a user would, and verifies their results.

- name: Record the state before the restart
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Record the process ids
      ansible.builtin.shell: &processes
        cmd: for unit in {{ services | join(' ') }}; do systemctl show --property=MainPID --value $unit; done
      register: before
      changed_when: false

- name: Restart the cluster
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Restart
      ansible.builtin.include_tasks: tasks/site.yml
      vars:
        site_playbook: playbooks/restart.yml

    - name: Verify that all workers are registered with one leader
      ansible.builtin.include_tasks: tasks/masters.yml

- name: Verify the restart
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Verify that every service has a new process
      ansible.builtin.shell: *processes
      register: after
      changed_when: false
      failed_when: "'0' in after.stdout_lines or after.stdout_lines | intersect(before.stdout_lines) | reject('equalto', '') | length > 0"

- name: Maintenance
  ansible.builtin.import_playbook: upkeep.yml

- name: Reboot the hosts
  ansible.builtin.import_playbook: rebooted.yml
