---
- name: Write bob's client bundle to the shared directory
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Run client.yml
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars:
        site_playbook: playbooks/client.yml
        site_options: [-e, "{{ {'client_name': 'bob', 'client_dir': playbook_dir ~ '/../../.lab/molecule/shared/bundle'} | to_json }}"]
