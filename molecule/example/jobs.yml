---
- name: Write a client bundle
  ansible.builtin.import_playbook: ../users/bundle.yml

- name: Run two users' jobs
  hosts: all
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Verify that Spark's accounts have the same ids on all hosts
      ansible.builtin.command: id spark
      register: identity
      changed_when: false
      failed_when: identity.stdout is not match('uid=377.spark. gid=377.spark. .*,378.spark-submit.')

    - name: Verify that spark can write into a private directory that it has created on another host
      ansible.builtin.command:
        argv: [runuser, -u, spark, --, sh, -c, "umask 077; mkdir -p /srv/shared/warehouse/of-spark/{{ inventory_hostname }}"]
      changed_when: true

    - name: Start the jobs, and verify that each user is denied the other's work
      ansible.builtin.include_tasks: ../users/tasks/step.yml
      loop: [bundle_is_private, start, defaults_are_inherited, data_is_delivered, list_targets, files_are_denied, routes_are_denied, queues]

    - name: Verify the ports, and search for secrets
      ansible.builtin.import_tasks: ../shared/tasks/exposure.yml
      vars: {driver_host: ha1}

    - name: Verify that the jobs survive a leader kill, worker restarts and another job's memory kill
      ansible.builtin.include_tasks: ../users/tasks/step.yml
      loop: [record_processes, kill_leader, restart_worker, memory_limit, jobs_continue, finish]

    - name: Verify the computed sizes
      ansible.builtin.include_tasks: ../users/tasks/step.yml
      loop: [computed_sizes_fit]

    - name: Verify that the backup timer has survived the leader kills, and that the deployment wrote a valid, private backup
      when: "'spark_masters' in group_names"
      ansible.builtin.shell: |
        set -ex
        systemctl is-active spark-backup.timer
        for file in /var/lib/spark-master/record-backups/*.json; do
          test "$(stat -c %U:%a "$file")" = spark-master:600
          /usr/local/bin/sparkd records show "$file"
        done
        test ! -e /var/lib/spark-master/sparkd/last-backup.json
      changed_when: false

    - name: Verify that the leader has the notification URLs, and that only the masters' account can read them
      when: "'spark_masters' in group_names"
      ansible.builtin.shell: |
        set -ex
        test "$(stat -c %U:%G:%a /etc/spark-master/notification-urls)" = root:spark-master:640
        submit='sparkd submit --schedule "0 2 * * *" --name nightly --timeout 1h --notify unknown -- true'
        case "$(runuser -l spark-alice -c "$submit" 2>&1)" in *"Use one of molecule,"*) ;; *) exit 1;; esac
      changed_when: false
