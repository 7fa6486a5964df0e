---
- name: Write a client bundle
  ansible.builtin.import_playbook: bundle.yml

- name: Run two users' jobs
  hosts: all
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    # Both hosts finish a step before the next step starts.
    - name: Run the steps
      ansible.builtin.include_tasks: tasks/step.yml
      loop:
        - start
        - list_targets
        - files_are_denied
        - connect_is_private
        - routes_are_denied
        - record_processes
        - kill_leader
        - jobs_continue
        - finish
        - memory_limit
        - pandas_fits
        - shared_secret_works
