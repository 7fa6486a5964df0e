---
- name: Start a driver of each user
  hosts: all
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Start the drivers and record the services
      ansible.builtin.include_tasks: tasks/step.yml
      loop: [before_changes]

- name: Add one user and remove another
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Verify that the removal of a user with running work needs a confirmation
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars: {site_options: [-e, "listed='alice carol'"], site_refuses: accept_application_loss}

    - name: Verify that the rejected run listed the work
      ansible.builtin.assert:
        that: ["'(bob)' in site_output", "'(alice)' not in site_output"]
        fail_msg: "{{ site_output }}"

    - name: Confirm the change
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars: {site_options: [-e, "listed='alice carol' accept_application_loss=true"]}

- name: Verify the change
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Verify the services, the drivers and the credentials
      ansible.builtin.include_tasks: tasks/step.yml
      loop: [nothing_restarted, users_changed, carol_manages_alice, revoke_host_tokens]

- name: Retire the shared secret
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Run site.yml
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars: {site_options: [-e, "listed='alice carol' spark_shared_secret_enabled=false"]}

- name: Verify the retirement
  hosts: all
  gather_facts: false
  tasks:
    - name: Verify that the masters reject the shared secret and the revoked tokens
      ansible.builtin.include_tasks: tasks/step.yml
      loop: [nothing_restarted, shared_secret_is_rejected, host_tokens_are_replaced]
