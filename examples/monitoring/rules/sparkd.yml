---
# Alerts for a cluster that runs sparkd. playbooks/monitoring.yml adds the labels cluster, host and daemons to the scrape targets.
#
# severity: "critical" means that users cannot work or are losing work. "warning" can wait until working hours.
# meaning:  the effect on users.
# command:  the next command to run. Run playbooks from the checkout, and `sparkd` on a cluster host as the user spark.
#
# Each `for` duration is at least two scrape intervals, so that a failover, a restart or one failed scrape raises no alert.
groups:
  - name: sparkd-leader
    rules:
      - alert: SparkNoLeader
        expr: |
          count by (cluster) (up{job="spark-master", daemons="sparkd"})
            unless on (cluster) count by (cluster) (sparkd_is_leader == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The Spark cluster {{ $labels.cluster }} has no leader
          meaning: Running applications continue. No new work starts, and submissions are rejected, until a leader is elected.
          command: ansible-playbook playbooks/start.yml

      - alert: SparkTwoLeaders
        expr: count by (cluster) (sparkd_is_leader == 1) > 1
        for: 45s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} masters of the Spark cluster {{ $labels.cluster }} report that they are the leader"
          meaning: >-
            The masters do not share a state store. Each manages only part of the cluster and may allocate cores that are already in use.
          command: ansible-playbook playbooks/status.yml

      - alert: SparkStandbyGone
        expr: |
          (up{job="spark-master", daemons="sparkd"} == 0 or sparkd_is_ready == 0)
            and on (cluster) (sparkd_is_leader == 1)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The master on {{ $labels.host }} cannot take over
          meaning: Users are not affected. If the leader fails now, there may be no standby to replace it.
          command: ansible-playbook playbooks/status.yml

      - alert: SparkStoreRefuses
        expr: sum by (cluster, host) (increase(sparkd_commits_failed_total[5m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The leader on {{ $labels.host }} cannot write to the state store
          meaning: Submissions fail or are delayed. Running applications continue.
          command: ansible-playbook playbooks/status.yml

      # The sum includes former leaders. A rolling restart of five ZooKeeper servers can cause five suspensions.
      - alert: SparkLeaderOftenSuspended
        expr: sum by (cluster) (sparkd_suspensions_recent) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The leader of the Spark cluster {{ $labels.cluster }} waited for its state store {{ $value }} times in 30 minutes
          meaning: >-
            No new work starts during each wait. Jobs are probably overloading the state store's disk. With ZooKeeper, move
            zookeeper_data_log_dir to another disk, or increase spark_session_timeout_ms, zookeeper_session_timeout_max_ms and
            zookeeper_sync_limit.
          command: ansible-playbook playbooks/status.yml

      - alert: SparkRecordsSetAside
        expr: max by (cluster) (sparkd_records_set_aside) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} records of the Spark cluster {{ $labels.cluster }} could not be read"
          meaning: The drivers or applications in these records are not listed. The leader's web UI shows where the records are quarantined.
          command: sparkd state

  - name: sparkd-zookeeper
    rules:
      # The masters report this metric. Taking the maximum prevents a false alert when only one master is disconnected.
      - alert: SparkZooKeeperServerGone
        expr: max by (cluster, server) (sparkd_zookeeper_serving) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The ZooKeeper server {{ $labels.server }} is not serving requests
          meaning: Users are not affected while a majority of the servers is available. Without a majority the cluster has no leader.
          command: ansible-playbook playbooks/start.yml

  - name: sparkd-workers
    rules:
      # A drained worker raises no alert, even while its host is powered off. The exception lasts for 7 days after its last scrape.
      - alert: SparkWorkerMissing
        expr: |
          (up{job="spark-worker", daemons="sparkd"} == 0 or sparkd_is_alive == 0)
            unless on (cluster, host) last_over_time(sparkd_decommissioned[7d]) == 1
            and on (cluster) sparkd_is_leader == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The worker on {{ $labels.host }} is missing
          meaning: Applications have fewer cores. Work from a lost host is restarted on other workers, or waits until the host returns.
          command: ansible-playbook playbooks/status.yml

      - alert: SparkWorkerSetAside
        expr: max by (cluster) (sparkd_workers_set_aside) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} workers of the Spark cluster {{ $labels.cluster }} are excluded because they fail to launch processes"
          meaning: Applications have fewer cores, because these workers get only an occasional trial launch. A full disk is a common cause.
          command: sparkd list

      - alert: SparkExecutorsFail
        expr: sum by (cluster) (increase(sparkd_core_executor_failures_total[5m])) >= 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} executors of the Spark cluster {{ $labels.cluster }} failed within five minutes"
          meaning: >-
            Applications slow down, and an application fails after ten consecutive executor failures (spark.deploy.maxExecutorRetries).
            Use `sparkd list` to find the application that has too few cores, and pass its id to `sparkd explain`.
          command: sparkd explain app-...

      - alert: SparkDiskNearlyFull
        expr: sparkd_disk_free_bytes / sparkd_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.directory }} on {{ $labels.host }} has {{ $value | humanizePercentage }} free space"
          meaning: >-
            When a worker's disk is full, jobs that write shuffle files to it fail, and the worker launches no new processes. When a
            master's disk is full, uploads and daily backups fail, and so do writes to a state store on that disk.
          command: ansible {{ $labels.host }} -b -a 'du -xhd1 {{ $labels.directory }}'

  - name: sparkd-certificates
    rules:
      # Each master and worker reports the earliest expiry among its web certificate, its ZooKeeper certificate, their chains and CAs.
      - alert: SparkCertificateExpires
        expr: min by (cluster) (sparkd_certificate_expiry_seconds) - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A certificate of the Spark cluster {{ $labels.cluster }} expires in {{ $value | humanizeDuration }}
          meaning: >-
            After a web certificate expires, browsers and REST clients cannot connect. After a ZooKeeper certificate expires, a master
            cannot reconnect to ZooKeeper, so the cluster can lose its leader. The metric sparkd_certificate_file_expiry_seconds shows the
            host and the file. If the inventory supplies the certificate or its CA, replace it before you run the command.
          command: ansible-playbook site.yml

  - name: sparkd-work
    rules:
      - alert: SparkSubmissionWaits
        expr: max by (cluster) (sparkd_drivers_waiting_oldest_seconds) > 600
        labels: {severity: warning}
        annotations:
          summary: A driver in the Spark cluster {{ $labels.cluster }} has been queued for {{ $value | humanizeDuration }}
          meaning: The driver stays in state SUBMITTED. The cluster is full, or no worker is large enough. `sparkd list` shows its id.
          command: sparkd explain driver-...

      # This fires after a rotation of the REST key (sparkd_rotate). Clients on cluster hosts read the new key automatically.
      - alert: SparkRestKeyEnds
        expr: sum by (cluster) (increase(sparkd_rest_old_key_requests_total[15m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Clients of the Spark cluster {{ $labels.cluster }} still use a REST key that was replaced
          meaning: >-
            Their submissions will be rejected when the old key expires (sparkd_rest_overlap_s, one day by default). The masters' logs list
            the clients. Copy /var/lib/spark/secrets/rest.key from a cluster host to each of them. On a secure cluster, give them new
            tokens instead.
          command: ansible spark_masters -b -a 'journalctl -u spark-master -g rest_old_key --no-pager'

      # A master that was down during a backup has an older record, so only the newest record counts.
      - alert: SparkBackupOld
        expr: max by (cluster) (time() - topk by (cluster) (1, sparkd_backup_timestamp_seconds) > (sparkd_backup_max_age_seconds > 0))
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The last backup of the Spark cluster {{ $labels.cluster }} is {{ $value | humanizeDuration }} old
          meaning: The backup is older than backup_max_age_days, and a restore would lose all later records. Check the scheduled job.
          command: ansible-playbook playbooks/backup.yml

      - alert: SparkDailyBackupOld
        expr: sparkd_daily_backup_overdue > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The master on {{ $labels.host }} has no daily backup from the last 2 days
          meaning: The backup timer has stopped, or its backups fail. A restore from this master would lose all later records.
          command: ansible {{ $labels.host }} -b -a 'journalctl -u spark-backup -n 20'

      - alert: SparkApplicationWaits
        expr: max by (cluster) (sparkd_applications{state="WAITING"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} applications on the Spark cluster {{ $labels.cluster }} have no executor"
          meaning: Users see "Initial job has not accepted any resources". `sparkd list` shows the application ids.
          command: sparkd explain app-...

      # The gauge stays set for about 5 minutes after a driver's last restart. The longer delay skips drivers that have recovered.
      - alert: SparkDriverCrashLooping
        expr: max by (cluster) (sparkd_drivers_crash_looping) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} supervised drivers of the Spark cluster {{ $labels.cluster }} fail repeatedly"
          meaning: These drivers exit soon after each restart, so their jobs make no progress. `sparkd list` shows their ids.
          command: sparkd explain driver-...

      - alert: SparkSupervisedDriverError
        expr: max by (cluster) (sparkd_drivers_supervised_errors) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} supervised drivers of the Spark cluster {{ $labels.cluster }} ended as ERROR in the last hour"
          meaning: These drivers could not start, and are not restarted. Fix the cause and submit them again.
          command: sparkd list drivers --state ERROR

      # Only the leader reports this gauge. The range keeps the alert firing during a failover.
      - alert: SparkExclusiveJobFailed
        expr: max by (cluster, name, owner) (max_over_time(sparkd_exclusive_job_failed[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The job {{ $labels.name }}{{ with $labels.owner }} of {{ . }}{{ end }} failed on the Spark cluster {{ $labels.cluster }}
          meaning: >-
            A driver with this exclusive name ended as FAILED or ERROR, and is not retried. The alert ends after a successful run, or
            24 hours after the failure. Pass the driver's id to `sparkd status` to see the cause.
          command: sparkd list drivers

      # Only the leader reports this gauge. The range keeps the alert firing during a failover.
      - alert: SparkScheduleUnhealthy
        expr: max by (cluster, name, owner) (max_over_time(sparkd_schedule_healthy[5m])) == 0
        labels: {severity: warning}
        annotations:
          summary: The schedule {{ $labels.name }} of the Spark cluster {{ $labels.cluster }} is not healthy
          meaning: The schedule is paused, blocked or late, lacks its files, or its last run has failed. Its output may be outdated.
          command: sparkd list schedules

      - alert: SparkDriverUnknown
        expr: max by (cluster) (sparkd_drivers{state="UNKNOWN"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} drivers of the Spark cluster {{ $labels.cluster }} are on workers that do not respond"
          meaning: >-
            These drivers may still be running. They stay in state UNKNOWN until their worker returns or their attempt is given up.
            The command says how to give up an attempt, and whether the job then runs again.
          command: sparkd explain driver-...

      - alert: SparkExclusiveNameBlocked
        expr: max by (cluster) (sparkd_exclusive_names_blocked) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} exclusive names of the Spark cluster {{ $labels.cluster }} are blocked by attempts on dead workers"
          meaning: >-
            New jobs with these names are rejected or wait. The drivers are UNKNOWN or have unconfirmed_attempts. If the host is off,
            `sparkd kill --lost-attempts ID` gives up the lost attempts, and says whether the job runs again.
          command: sparkd list drivers --json
