---
# Verifies a secure cluster while a client-mode and a cluster-mode application run. The checks are in files/security.
# Run this after a drill to cover its report.
- name: Verify the security of the hosts
  hosts: zookeeper:spark_masters:spark_workers:spark_history:spark_connect
  gather_facts: false
  any_errors_fatal: true
  become: true
  vars:
    driver_host: "{{ groups['spark_workers'] | last }}"
    python: /opt/spark-ha/python3 -B
  tasks:
    - name: Copy the checks
      ansible.builtin.copy:
        src: files/security/
        dest: /run/molecule-security/
        mode: "0644"

    - name: Create an account that may submit
      ansible.builtin.user: {name: submitter, groups: [spark-submit]}
      when: group_names != ['zookeeper']

    # This driver starts while the next task waits for the client-mode application. It is submitted as a jar, because only the JVM of
    # such a driver gets its settings as -D options. PythonRunner is on every driver's class path, so any jar will do.
    - name: Submit an application in cluster mode
      when: inventory_hostname == driver_host
      ansible.builtin.command: >-
        runuser -l submitter -c 'sparkd submit --memory 512m --executor-memory 512m --total-executor-cores 1
        --jar $SPARK_HOME/jars/spark-tags_*.jar --class org.apache.spark.deploy.PythonRunner
        -- /run/molecule-security/application.py "" ready'
      register: driver
      changed_when: true

    - name: Start an application in client mode
      when: inventory_hostname == driver_host
      ansible.builtin.import_tasks: tasks/application.yml
      vars: {application_user: submitter}

    - name: Wait until the cluster-mode application has run a job
      when: inventory_hostname == driver_host
      ansible.builtin.command: runuser -l submitter -c 'sparkd logs --tail 40 {{ driver.stdout }}'
      register: output
      until: "'The job has run.' in output.stdout"
      retries: 150
      delay: 2
      changed_when: false

    - name: Verify the ports, and search for secrets
      ansible.builtin.import_tasks: tasks/exposure.yml

    - name: Verify that only submitters can read logs, working files and scratch files
      when: "'spark_workers' in group_names"
      ansible.builtin.command: "{{ python }} /run/molecule-security/permissions.py {{ hostvars[driver_host].driver.stdout }}"
      register: permissions
      changed_when: false

    - name: Verify that each kind of file was among them
      when: inventory_hostname == driver_host
      ansible.builtin.assert:
        that: "['driver log:', 'working file:', 'executor log:', 'executor scratch:', 'driver scratch:'] | reject('in', found) == []"
        fail_msg: "{{ found }}"
        quiet: true
      vars:
        found: "{{ groups['spark_workers'] | map('extract', hostvars, ['permissions', 'stdout']) | join(' ') }}"

    - name: Verify that a submitted command cannot read a master's secrets or stop it
      when: "'spark_masters' in group_names"
      ansible.builtin.command: >-
        {{ python }} /run/molecule-security/isolation.py {{ inventory_hostname }}
        {{ 'protected' if inventory_hostname in protected_hosts else 'reachable' }}
      changed_when: false

    - name: Let the cluster-mode application finish
      ansible.builtin.shell: rm -f /var/lib/spark/work/{{ hostvars[driver_host].driver.stdout }}/*/ready
      changed_when: true

    - name: Stop the client-mode application
      when: inventory_hostname == driver_host
      ansible.builtin.shell: rm /run/molecule-application/ready; while systemctl is-active --quiet molecule-application; do sleep 1; done
      changed_when: true
      timeout: 120

    - name: Wait until the cluster-mode application has finished
      when: inventory_hostname == driver_host
      ansible.builtin.command: runuser -l submitter -c 'sparkd logs --follow --tail 1 {{ driver.stdout }}'
      changed_when: false
      timeout: 120
