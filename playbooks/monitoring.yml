---
# Write a Prometheus configuration with this cluster's scrape targets and alerting rules:
# ansible-playbook playbooks/monitoring.yml -e monitoring_dir=/etc/prometheus/spark

- name: Write the Prometheus configuration on the controller
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  gather_facts: false
  strategy: linear
  pre_tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}
  roles: [monitoring]
