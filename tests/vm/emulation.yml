---
# An emulated CPU is at least ten times slower than a real CPU, so the lab needs longer timeouts.
ansible_timeout: 300
ansible_local_become_success_timeout: 300
lab_boot_timeout_s: 900
lock_expiry_s: 900
preflight_max_clock_skew_s: 300
service_check_timeout_s: 600
# The archive's build would exceed its time limit.
spark_class_archive: false
spark_history_start_timeout_s: 1800
spark_master_start_timeout_s: 1800
spark_master_watchdog_s: 300
spark_session_timeout_ms: 60000
spark_short_lease_ms: 0
spark_shuffle_start_timeout_s: 1800
spark_silence_timeout_s: 180
spark_worker_start_timeout_s: 1800
spark_worker_timeout_s: 180
spark_worker_watchdog_s: 300
ssh_trust_login_timeout_s: 300
status_timeout_s: 60
wordcount_timeout_s: 3000
zookeeper_leader_timeout_ms: 0
zookeeper_session_timeout_max_ms: 60000
zookeeper_start_timeout_s: 1800
zookeeper_sync_limit: 6
zookeeper_tick_time_ms: 5000
