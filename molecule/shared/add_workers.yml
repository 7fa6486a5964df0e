---
# Adds the worker ha4 to the running cluster. Only destroy.yml may follow this step, because ha4 is not in the scenario's inventory.
# Set running_inventories if the cluster was last deployed from other inventory sources than this run's.

- name: Record processes and files
  ansible.builtin.import_playbook: remember.yml

- name: Add a worker
  hosts: localhost
  gather_facts: false
  vars:
    site_inventories: "{{ running_inventories | default(ansible_inventory_sources) | list + [playbook_dir ~ '/files/new_worker.yml'] }}"
  tasks:
    - name: Create the host
      ansible.builtin.include_tasks: tasks/site.yml
      vars: {site_playbook: playbooks/lab/up.yml}

    # Check mode leaves the host empty for the next task.
    - name: Verify that site.yml with --limit points to add_workers.yml
      ansible.builtin.include_tasks: tasks/site.yml
      vars:
        site_options: [--limit, ha4, --check]
        site_refuses: new_workers=ha4

    - name: Run add_workers.yml twice
      ansible.builtin.include_tasks: tasks/site.yml
      vars:
        site_playbook: playbooks/add_workers.yml
        site_options: [-e, new_workers=ha4]
      loop: [first, second]

    - name: Verify that the second run changed nothing
      ansible.builtin.assert:
        that: site_changed | length == 0
        fail_msg: "The second run of add_workers.yml changed: {{ site_changed | join('; ') }}\n{{ site_output }}"
        quiet: true

    - name: Verify that the cluster is healthy with the new worker
      ansible.builtin.include_tasks: tasks/site.yml
      vars: {site_playbook: playbooks/status.yml}

- name: Verify the existing hosts
  hosts: all
  gather_facts: false
  become: true
  tasks:
    - name: Compare processes and files
      ansible.builtin.shell: /run/snapshot > /run/snapshot.after; diff /run/snapshot.before /run/snapshot.after
      register: differences
      changed_when: false
      failed_when: differences.rc > 1

    - name: Verify that only names, keys and conf/workers changed, and that no service restarted
      ansible.builtin.assert:
        that: differences.stdout_lines | select('match', '[<>]') | map('split') | map('last') | unique | sort == expected
        fail_msg: "Expected changes in {{ expected }}, but found:\n{{ differences.stdout }}"
        quiet: true
      vars:
        key_file: "{{ [] if inventory_hostname in protected_hosts else ['/home/spark/.ssh/authorized_keys'] }}"
        expected: "{{ ['/etc/hosts', '/etc/spark/workers'] + key_file + ['/home/spark/.ssh/known_hosts'] }}"

    - name: Log in to the new worker, and back unless this host is protected
      ansible.builtin.command: ssh -o BatchMode=yes ha4 'echo worker; ssh -o BatchMode=yes {{ inventory_hostname }} echo back'
      become: true
      become_user: spark
      register: login
      changed_when: false
      failed_when: login.stdout_lines != (['worker'] if inventory_hostname in protected_hosts else ['worker', 'back'])
