---
- name: Verify the upgrade
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Verify the daemons, the records and the running jobs, also after a failover
      ansible.builtin.include_tasks: ../users/tasks/step.yml
      loop: [daemons_are_current, kill_leader, jobs_continue, records_are_kept, finish, queued_project_ran]

    - name: Verify that new jobs run and are private, also with the previous release's bundle
      ansible.builtin.include_tasks: ../users/tasks/step.yml
      loop: [start, list_targets, files_are_denied, finish]
