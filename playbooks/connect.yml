---
# Write an HAProxy configuration that gives the Spark Connect servers one stable address. No host is changed:
# ansible-playbook playbooks/connect.yml -e spark_connect_balancer_dir=/etc/haproxy/conf.d

- name: Write the HAProxy configuration on the controller
  hosts: "{{ lookup('spark_ha.standalone.required_hosts', 'spark_connect') }}"
  gather_facts: false
  strategy: linear
  tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}

    - name: Write the HAProxy configuration
      ansible.builtin.import_role: {name: spark_connect, tasks_from: balancer}
