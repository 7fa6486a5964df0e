---
- name: Let all certificates expire
  hosts: zookeeper:spark_masters:spark_workers
  gather_facts: false
  become: true
  tasks:
    - name: Install expired certificates
      ansible.builtin.command:
        argv: "{{ [ansible_playbook_python, playbook_dir ~ '/expire_certificates.py', groups['spark_masters'][0]] + ansible_play_hosts }}"
      delegate_to: localhost
      vars: {ansible_become: false}
      run_once: true # noqa: run-once[task] - the play uses the linear strategy
      changed_when: true

    # Established connections would hide the expiry. After this restart, there is neither a quorum nor a leader.
    - name: Restart the services # noqa: command-instead-of-module - the module accepts no patterns
      ansible.builtin.command: systemctl restart --no-block zookeeper.servic[e] spark-master.servic[e] spark-worker.servic[e]
      changed_when: true

    - name: Require that clients reject the master's certificate
      ansible.builtin.uri:
        url: "https://{{ cluster_address | default(inventory_hostname) }}:8080/"
        ca_path: /etc/spark-ha/tls/web-ca.pem
      register: response
      until: "'certificate has expired' in response.msg"
      failed_when: "'certificate has expired' not in response.msg"
      retries: 30
      delay: 2
      when: inventory_hostname == groups['spark_masters'][0]

# site.yml fails unless the cluster is healthy at its end.
- name: Repair the cluster
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Run site.yml
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
