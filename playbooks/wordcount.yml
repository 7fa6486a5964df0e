---
# Run a word count on the cluster and verify its result: ansible-playbook playbooks/wordcount.yml -e wordcount_text=FILE

- name: Count words
  hosts: "{{ lookup('spark_ha.standalone.required_hosts', 'spark_workers', 'spark_clients') }}"
  gather_facts: false
  strategy: linear
  pre_tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}
  roles: [wordcount]
