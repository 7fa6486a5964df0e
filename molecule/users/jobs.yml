---
- name: Run two users' jobs
  hosts: all
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Copy the checks and the jobs to the shared directory
      ansible.builtin.copy: {src: files/, dest: /srv/shared/check/, mode: "0644", directory_mode: "0755"}
      when: inventory_hostname == 'ha1'

    # Both hosts finish a step before the next step starts.
    - name: Run the steps
      ansible.builtin.include_tasks: tasks/step.yml
      loop:
        - start
        - list_targets
        - files_are_denied
        - routes_are_denied
        - kill_leader
        - jobs_continue
        - restart_worker
        - jobs_continue
        - finish
        - memory_limit
        - queues
        - shared_secret_works
