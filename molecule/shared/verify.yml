---
# Verifies the cluster's behaviour as a user would, without the project's own modules.
- name: Verify the services
  hosts: zookeeper:spark_masters:spark_workers
  gather_facts: false
  roles: [cluster]
  tasks:
    - name: Verify that each required unit is enabled and runs as its service user
      ansible.builtin.shell: |
        set -eu
        systemctl is-active --quiet {{ item.unit }}
        systemctl is-enabled --quiet {{ item.unit }}
        pid=$(systemctl show --property=MainPID --value {{ item.unit }})
        test "$(stat -c %U /proc/$pid)" = {{ item.user }}
      loop:
        - {unit: "{{ cluster_unit_zookeeper }}", user: zookeeper, wanted: "{{ cluster_is_zookeeper }}"}
        - {unit: "{{ cluster_unit_master }}", user: "{{ 'spark-master' if secure else spark_user }}", wanted: "{{ cluster_is_master }}"}
        - {unit: "{{ cluster_unit_worker }}", user: "{{ spark_user }}", wanted: "{{ cluster_is_worker }}"}
        - {unit: "{{ cluster_unit_shuffle }}", user: "{{ cluster_shuffle_user }}", wanted: "{{ cluster_has_shuffle }}"}
        - {unit: "{{ cluster_unit_history }}", user: "{{ spark_user }}", wanted: "{{ cluster_is_history }}"}
      loop_control:
        label: "{{ item.unit }}"
      when: item.wanted
      changed_when: false

    - name: Verify that a host without the mounted cache has received the controller's Spark archive
      ansible.builtin.shell: test ! -e {{ cluster_host_cache_dir }} && cat {{ spark_home }}/.artifact.sha256
      when: not lab_mount_cache | default(true)
      register: uploaded
      changed_when: false
      failed_when: >-
        uploaded.stdout | trim != lookup('ansible.builtin.file', cluster_cache_dir ~ '/spark-' ~ spark_version ~ '.tar.sha256').split()[0]

- name: Verify the masters
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Verify that all workers are registered with one leader
      ansible.builtin.include_tasks: tasks/masters.yml

- name: Verify the ensemble
  hosts: zookeeper
  gather_facts: false
  # Only root can read ZooKeeper's client certificate.
  become: "{{ secure }}"
  roles: [cluster]
  tasks:
    - &seen
      name: Skip this play in the shortened scenario, which ran it before the migration
      ansible.builtin.meta: end_play
      when: brief and site_daemons is defined

    - name: Write a node through one server
      ansible.builtin.command: bash -lc "zkCli.sh -server {{ cluster_address }}:{{ zookeeper_client_port }} create /molecule written"
      register: zk_write
      run_once: true
      changed_when: true
      failed_when: "'Created /molecule' not in zk_write.stdout + zk_write.stderr"

    - name: Read the node through each server
      ansible.builtin.command: bash -lc "zkCli.sh -server {{ cluster_address }}:{{ zookeeper_client_port }} get /molecule"
      register: zk_read
      changed_when: false
      failed_when: "'written' not in zk_read.stdout"

    - name: Delete the node
      ansible.builtin.command: bash -lc "zkCli.sh -server {{ cluster_address }}:{{ zookeeper_client_port }} delete /molecule"
      run_once: true
      changed_when: true

- name: Verify the Spark user
  hosts: spark_masters:spark_workers:spark_clients:spark_history:spark_connect
  gather_facts: false
  roles: [cluster]
  tasks:
    - *seen

    - name: Verify that the Spark user can log in without a prompt, except from a host with jobs to a protected host
      ansible.builtin.shell: |
        set -eux
        for host in {{ cluster_spark_hosts | difference(rejecting_hosts) | join(' ') }}; do
          test "$(ssh -o BatchMode=yes -o StrictHostKeyChecking=yes $host hostname)" = $host
        done
        for host in {{ cluster_spark_hosts | intersect(rejecting_hosts) | join(' ') }}; do
          case $(ssh -o BatchMode=yes -o StrictHostKeyChecking=yes $host true 2>&1) in
            *'Permission denied (publickey'*) ;;
            *) exit 1 ;;
          esac
        done
      vars:
        rejecting_hosts: "{{ protected_hosts if inventory_hostname in job_hosts else [] }}"
      changed_when: false
      become: true
      become_user: "{{ spark_user }}"

    - name: Verify that start-all.sh reaches every worker from each master
      when: cluster_is_master
      ansible.builtin.command: "{{ spark_home }}/sbin/start-all.sh"
      register: started
      changed_when: false
      failed_when: started.rc != 0 or started.stdout.count(cluster_unit_worker ~ ' is already running') != groups['spark_workers'] | length
      become: true

    - name: Verify that a login shell finds Spark, Scala and Java
      ansible.builtin.command: >-
        su - {{ spark_user }} -c
        'set -eu; test "$SPARK_HOME" = {{ spark_home }}; command -v spark-submit; command -v scala; "$JAVA_HOME/bin/java" -version'
      changed_when: false
      become: true

- name: Run a job
  hosts: localhost
  gather_facts: false
  tasks:
    # PySpark cannot run an application on hosts with different Python versions.
    - name: Count words on every worker host, and compare
      when: >-
        groups['all'] | map('extract', hostvars, 'lab_distribution') | unique | length == 1
        and (site_daemons is defined or not brief)
      ansible.builtin.include_tasks: tasks/site.yml
      vars:
        site_playbook: playbooks/wordcount.yml
        site_options: [-e, wordcount_every_worker=true]

- name: Run drivers
  hosts: spark_masters:spark_workers:spark_clients
  gather_facts: false
  roles: [cluster]
  tasks:
    - name: Run one driver per worker concurrently
      ansible.builtin.shell: |
        su - {{ cluster_job_user }} -s /bin/bash -c '
          set -eu
          for n in {{ cluster_workers | join(" ") }}; do sparkd submit --wait --memory 64m -- /bin/sleep 5 & pids="${pids:-} $!"; done
          for pid in $pids; do wait $pid; done
          sparkd list drivers --json'
      register: drivers
      run_once: true
      when: spark_daemons == 'sparkd'
      changed_when: false
      become: true
      timeout: 120

    - name: Verify that each driver finished on a different worker
      ansible.builtin.assert:
        that:
          - _drivers | length == cluster_workers | length
          - _drivers | map(attribute='worker') | unique | length == cluster_workers | length
        quiet: true
        fail_msg: "{{ drivers.stdout }}"
      run_once: true
      when: spark_daemons == 'sparkd'
      vars:
        _listed: "{{ '[' ~ drivers.stdout.split('[', 1)[1] }}"
        _finished: "{{ _listed | from_json | selectattr('name', 'equalto', 'sleep') | selectattr('state', 'equalto', 'FINISHED') | list }}"
        _drivers: "{{ (_finished | sort(attribute='id'))[-(cluster_workers | length) :] }}"

    - name: Run a plain UDF and a pandas UDF with spark_python_packages
      # With separate users, the users' own jobs run these UDFs.
      when: not cluster_option.spark_separate_users and spark_python_packages | default([]) | length > 0 and spark_daemons == 'sparkd'
      run_once: true
      become: true
      block:
        - name: Copy the program to the workers
          ansible.builtin.copy: {src: files/udfs.py, dest: /run/molecule-udfs.py, mode: "0644"}
          delegate_to: "{{ item }}"
          loop: "{{ cluster_workers }}"

        - name: Verify the results of the UDFs
          ansible.builtin.command: >-
            runuser -l {{ spark_user }} -c
            'sparkd submit --follow --memory 512m --executor-memory 512m --total-executor-cores 1 --py /run/molecule-udfs.py'
          register: udfs
          changed_when: false
          failed_when: "['udf 42', 'pandas_udf 42'] is not subset(udfs.stdout_lines)"
          timeout: 600
