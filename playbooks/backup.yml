---
# Save the cluster's records and secrets to one file on the controller, without interrupting the cluster:
# ansible-playbook playbooks/backup.yml [-e backup_file=FILE | -e backup_keep=N]
# With -e backup_verify=FILE, only verify an existing file.
# With a vault password (--ask-vault-pass, ANSIBLE_VAULT_PASSWORD_FILE) the file is encrypted.

- name: Save the cluster's records and secrets
  hosts: "{{ lookup('spark_ha.standalone.required_hosts', 'spark_masters') }}"
  gather_facts: false
  strategy: linear
  tasks:
    # This task is outside the role, because the role's dependencies may gather facts from the hosts.
    - name: Verify an existing backup file
      when: backup_verify | default('') is truthy
      run_once: true
      spark_ha.standalone.cluster_backup:
        path: "{{ backup_verify }}"
        verify: true

    - name: Check the security setting
      when: backup_verify | default('') is falsy
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}

    - name: Write the backup file
      when: backup_verify | default('') is falsy
      ansible.builtin.include_role:
        name: backup
        tasks_from: save
