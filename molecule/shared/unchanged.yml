---
# Verifies that the second run changed nothing, and that a third run in check mode reports no changes.
- name: Run check mode on the deployed cluster
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Skip this play in a shortened scenario, unless the cluster has migrated to Apache's daemons
      ansible.builtin.meta: end_play
      when: brief and site_daemons is not defined

    - name: Run site.yml with --check --diff
      ansible.builtin.include_tasks: tasks/site.yml
      vars:
        site_options: [--check, --diff]

    - name: Verify that nothing would change
      ansible.builtin.assert:
        that: site_changed | length == 0
        fail_msg: "site.yml --check --diff would change: {{ site_changed | join('; ') }}. Its output:\n{{ site_output }}"
        quiet: true

    # The number of progress lines depends on this machine's load, and the disk warnings depend on its free space.
    - name: Verify that an unchanged run on three hosts prints at most 60 lines
      when: groups['all'] | length <= 3
      ansible.builtin.assert:
        that: site_run.stdout_lines | reject('search', 'running for [0-9]+ s on |disk space is low') | length <= 60
        fail_msg: "{{ site_run.stdout }}"
        quiet: true

- name: Verify services and files
  hosts: all
  gather_facts: false
  become: true
  tasks:
    - name: Verify that process ids, start times and checksums are unchanged
      ansible.builtin.shell: /run/snapshot > /run/snapshot.after && diff -u /run/snapshot.before /run/snapshot.after
      register: unchanged
      changed_when: false
      failed_when: unchanged.rc != 0
