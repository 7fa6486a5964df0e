---
- name: Remove the cluster from its hosts
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Destroy
      ansible.builtin.include_tasks: tasks/site.yml
      vars:
        site_playbook: playbooks/destroy.yml
        site_options: "{{ ['-e', 'destroy_confirm=molecule'] + options }}"

- name: Verify the removal
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  become: true
  vars:
    # An earlier play may have discovered the cluster's Python, which destroy.yml has removed.
    ansible_python_interpreter: /usr/bin/python3
  tasks:
    - name: Verify that no unit, software or process remains
      ansible.builtin.shell: |
        ls -d /opt/* /etc/spark /etc/zookeeper /usr/local/lib/spark-ha /usr/local/bin/sparkd 2>/dev/null
        systemctl list-unit-files --no-legend 'spark-*' 'zookeeper*'
        pgrep --list-full --uid spark,zookeeper
        true
      register: left
      changed_when: false
      failed_when: left.stdout != ''

    - name: Verify that data, logs and users were kept or deleted as requested
      ansible.builtin.shell: |
        ls {{ kept | join(' ') }} 2>/dev/null
        getent passwd spark zookeeper
        true
      register: data
      changed_when: false
      failed_when: data.stdout_lines | length != (kept | length + 2 if data_stays else 0)
