---
- name: Prepare the hosts for the users' jobs
  ansible.builtin.import_playbook: hosts.yml

- name: Deploy a secure cluster without separate users
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Run site.yml
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars: {site_options: [-e, '{"spark_separate_users": false, "spark_job_limits": false, "listed": "", "spark_warehouse_dir": ""}']}

- name: Record the shared secret
  hosts: ha1
  gather_facts: false
  become: true
  tasks:
    - name: Copy the configuration that a submitter could read
      ansible.builtin.copy: {src: /etc/spark/spark-defaults.conf, dest: /root/shared.conf, remote_src: true, mode: "0600"}

- name: Queue drivers behind running work
  hosts: ha1
  gather_facts: false
  tasks:
    - name: Run the steps
      ansible.builtin.include_tasks: tasks/step.yml
      loop: [before_switch]

# A switch rejects the option --skip-tags, which Molecule passes to converge.
- name: Turn on separate users and limits
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Run site.yml
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars: {site_options: [-e, accept_application_loss=true]}

- name: Verify the switch
  hosts: ha1
  gather_facts: false
  tasks:
    - name: Run the steps
      ansible.builtin.include_tasks: tasks/step.yml
      loop: [queued_drivers_finish, credentials_are_replaced]
