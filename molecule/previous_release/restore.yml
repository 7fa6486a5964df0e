---
- name: Rebuild the cluster from the previous release's backup
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Destroy, rebuild and restore
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      loop:
        - {playbook: playbooks/destroy.yml, options: [-e, destroy_confirm=molecule, -e, destroy_data=true]}
        - {playbook: site.yml, options: [-e, "@{{ previous_backup }}"]}
        - {playbook: playbooks/restore.yml, options: [-e, "{{ {'restore_from': previous_backup} | to_json }}"]}
      loop_control: {loop_var: command, label: "{{ command.playbook }}"}
      vars:
        site_playbook: "{{ command.playbook }}"
        site_options: "{{ command.options }}"

- name: Verify the restored cluster
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Verify the records, and run a project with the previous release's bundle
      ansible.builtin.include_tasks: ../users/tasks/step.yml
      loop: [backup_is_restored]
