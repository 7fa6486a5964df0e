---
# forgotten/ has the hosts without their group_vars. The scenario's next step verifies that these runs have changed nothing.
- name: Run playbooks without the security variables
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Verify that each run fails and names the variable
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      loop:
        - {playbook: site.yml, options: [--limit, ha3], says: "spark_separate_users: not set  (ha1, ha2 and ha3)"}
        - {playbook: playbooks/status.yml, options: [], says: "NOT HEALTHY: spark_separate_users is not set"}
      loop_control: {loop_var: command, label: "{{ command.playbook }}"}
      vars:
        site_inventories: [molecule/shared/inventory, molecule/example/forgotten]
        site_overrides: []
        site_playbook: "{{ command.playbook }}"
        site_options: "{{ command.options }}"
        site_refuses: "{{ command.says }}"
