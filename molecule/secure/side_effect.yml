---
- name: Create work on the open cluster
  hosts: spark_masters[0]
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    # The second driver stays queued, because no worker has 64 cores.
    - name: Submit a finished and a queued driver
      ansible.builtin.command: su - spark -c "sparkd submit --memory 64m {{ item }} -- /bin/true"
      loop: [--name finished --wait, --name queued --cores 64]
      register: submitted
      changed_when: true

    - name: Start an application
      ansible.builtin.import_tasks: ../shared/tasks/application.yml

- name: Record processes and files
  ansible.builtin.import_playbook: ../shared/remember.yml

- name: Attempt switches that must be rejected
  hosts: localhost
  gather_facts: false
  vars:
    cluster_secure: true
    master: "{{ groups['spark_masters'] | first }}"
  tasks:
    - name: Verify that site.yml names the running application
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars:
        site_refuses: "{{ hostvars[master].application.stdout }}"

    - name: Verify that a partial run is rejected
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars:
        site_options: [--tags, spark_configure, -e, accept_application_loss=true]
        site_refuses: --skip-tags

- name: Verify that the rejected runs changed nothing
  ansible.builtin.import_playbook: ../shared/unchanged.yml

- name: Stop the application
  hosts: spark_masters[0]
  gather_facts: false
  become: true
  tasks:
    - name: Let the application finish
      ansible.builtin.shell: rm /run/molecule-application/ready; while systemctl is-active --quiet molecule-application; do sleep 1; done
      changed_when: true
      timeout: 120

- name: Turn security on
  ansible.builtin.import_playbook: ../shared/switched.yml
  vars: &secure {cluster_secure: true}

- name: Verify the drivers
  ansible.builtin.import_playbook: drivers.yml

- name: Record processes and files
  ansible.builtin.import_playbook: ../shared/remember.yml

- name: Verify that another run would change nothing
  ansible.builtin.import_playbook: ../shared/unchanged.yml
  vars: *secure

- name: Remove a user, which replaces all secrets that the user could read
  ansible.builtin.import_playbook: removal.yml
  vars: *secure

- name: Verify the secure cluster with an application that uses the new secret
  ansible.builtin.import_playbook: ../shared/secure.yml
  vars: *secure

- name: Repair expired certificates
  ansible.builtin.import_playbook: expired.yml
  vars: *secure

- name: Turn security off
  ansible.builtin.import_playbook: ../shared/switched.yml
  vars: {cluster_secure: false}

- name: Verify the drivers
  ansible.builtin.import_playbook: drivers.yml

- name: Verify the open cluster
  ansible.builtin.import_playbook: ../shared/verify.yml

- name: Turn security on again
  ansible.builtin.import_playbook: ../shared/switched.yml
  vars: *secure
