---
- name: Queue drivers behind running work
  hosts: ha1
  gather_facts: false
  tasks:
    - name: Run the steps
      ansible.builtin.include_tasks: tasks/step.yml
      loop: [before_switch]

- name: Turn off separate users and limits
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Run site.yml
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars:
        site_options: [-e, "{{ settings | to_json }}"]
        settings:
          spark_separate_users: false
          spark_job_limits: false
          spark_web_users: {alice: {role: operator, queues: [default, etl]}}
          spark_submit_users: [spark-alice]
          accept_application_loss: true

- name: Verify the switch
  hosts: ha1
  gather_facts: false
  tasks:
    - name: Run the steps
      ansible.builtin.include_tasks: tasks/step.yml
      loop: [queued_drivers_finish, users_are_off]
