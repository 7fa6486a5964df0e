---
# Write a private directory with the settings and credentials that a laptop or an Airflow host needs to use the cluster:
# ansible-playbook playbooks/client.yml [-e client_name=airflow] [-e client_role=viewer] [-e client_host_names=airflow.example.com]
#   [-e client_proxy_users=airflow]

- name: Write a client bundle on the controller
  hosts: "{{ lookup('spark_ha.standalone.required_hosts', 'spark_masters') }}"
  gather_facts: false
  strategy: linear
  pre_tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}
  roles: [client]
