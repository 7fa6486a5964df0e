---
# Runs all failure tests (drills) in sequence. Select drills with --tags: a drill's name, a group (leader, masters, ensemble, workers,
# recovery, control, work), a deployment (lab, lab3, single, none, shared), or quick.
# A drill that does not apply to the cluster is skipped. A failed drill does not stop the others.
# The drills share one test application and two spark-shells. The order of the drills minimizes restarts of these three programs.
# The last play writes index.html, which links all reports.

- name: The leading master is killed
  import_playbook: leader_kill.yml
  tags: [leader_kill, leader, lab, quick]
  vars: {drill_many: true}

- name: The leading master is stopped
  import_playbook: leader_stop.yml
  tags: [leader_stop, leader, lab, quick]
  vars: {drill_many: true}

- name: The leading master hangs
  import_playbook: leader_hang.yml
  tags: [leader_hang, leader, lab]
  vars: {drill_many: true}

- name: The leading master hangs without a watchdog
  import_playbook: leader_hang_unwatched.yml
  tags: [leader_hang_unwatched, leader, lab]
  vars: {drill_many: true}

- name: The leading master's host loses power
  import_playbook: leader_power_cut.yml
  tags: [leader_power_cut, leader, lab]
  vars: {drill_many: true}

- name: The host of the Spark and ZooKeeper leaders loses power
  import_playbook: leader_power_cut_both.yml
  tags: [leader_power_cut_both, leader, lab]
  vars: {drill_many: true}

- name: The leading master is partitioned
  import_playbook: leader_partition.yml
  tags: [leader_partition, leader, lab]
  vars: {drill_many: true}

- name: The leading master is partitioned together with its ZooKeeper server
  import_playbook: leader_partition_server.yml
  tags: [leader_partition_server, leader, lab]
  vars: {drill_many: true}

- name: The leading master's disk is full
  import_playbook: leader_disk_full.yml
  tags: [leader_disk_full, leader, lab]
  vars: {drill_many: true}

- name: The old leader returns
  import_playbook: old_leader_returns.yml
  tags: [old_leader_returns, leader, lab]
  vars: {drill_many: true}

- name: The leader hands over
  import_playbook: handover.yml
  tags: [handover, leader, lab]
  vars: {drill_many: true}

- name: Three leaders are killed in succession
  import_playbook: rolling_outage.yml
  tags: [rolling_outage, masters, lab3]
  vars: {drill_many: true}

- name: All masters are down
  import_playbook: all_masters_down.yml
  tags: [all_masters_down, masters, lab]
  vars: {drill_many: true}

- name: A standby is killed
  import_playbook: standby_kill.yml
  tags: [standby_kill, masters, lab, quick]
  vars: {drill_many: true}

- name: The only master is killed twice
  import_playbook: single_master_restart.yml
  tags: [single_master_restart, masters, single]
  vars: {drill_many: true}

- name: A ZooKeeper follower is lost
  import_playbook: zookeeper_follower_loss.yml
  tags: [zookeeper_follower_loss, ensemble, lab, quick]
  vars: {drill_many: true}

- name: The ZooKeeper leader is lost
  import_playbook: zookeeper_leader_loss.yml
  tags: [zookeeper_leader_loss, ensemble, lab]
  vars: {drill_many: true}

- name: ZooKeeper temporarily loses its quorum
  import_playbook: zookeeper_quorum_loss.yml
  tags: [zookeeper_quorum_loss, ensemble, lab]
  vars: {drill_many: true}

- name: ZooKeeper loses all data
  import_playbook: ensemble_data_loss.yml
  tags: [ensemble_data_loss, ensemble, lab]
  vars: {drill_many: true}

- name: ZooKeeper is slow
  import_playbook: zookeeper_slow.yml
  tags: [zookeeper_slow, ensemble, lab]
  vars: {drill_many: true}

- name: Work is submitted while there is no master
  import_playbook: submissions_during_outage.yml
  tags: [submissions_during_outage, work, lab]
  vars: {drill_many: true}

- name: A worker is killed with its executors and drivers
  import_playbook: worker_kill.yml
  tags: [worker_kill, workers, lab]
  vars: {drill_many: true}

- name: A worker is restarted
  import_playbook: worker_restart.yml
  tags: [worker_restart, workers, lab]
  vars: {drill_many: true}

- name: A worker's main process is killed
  import_playbook: worker_main_kill.yml
  tags: [worker_main_kill, workers, lab, quick]
  vars: {drill_many: true}

- name: A worker's host loses power
  import_playbook: worker_power_cut.yml
  tags: [worker_power_cut, workers, lab]
  vars: {drill_many: true}

- name: A worker's host loses power during a shuffle
  import_playbook: worker_power_cut_fetch.yml
  tags: [worker_power_cut_fetch, workers, lab]
  vars: {drill_many: true}

- name: A worker's host freezes
  import_playbook: worker_freeze.yml
  tags: [worker_freeze, workers, lab]
  vars: {drill_many: true}

- name: The leading master and a worker are lost together
  import_playbook: leader_and_worker_loss.yml
  tags: [leader_and_worker_loss, workers, lab]
  vars: {drill_many: true}

- name: The leader and all workers are lost
  import_playbook: all_but_standby.yml
  tags: [all_but_standby, workers, lab]
  vars: {drill_many: true}

- name: Queued drivers survive a failover
  import_playbook: queued_drivers_survive.yml
  tags: [queued_drivers_survive, work, lab]
  vars: {drill_many: true}

- name: A supervised driver survives the loss of the leader and its worker
  import_playbook: driver_supervise.yml
  tags: [driver_supervise, work, lab]
  vars: {drill_many: true}

- name: The only master is killed during a word count
  import_playbook: filesystem_restart.yml
  tags: [filesystem_restart, recovery, single]
  vars: {drill_many: true}

- name: The only master is stopped and started during a word count
  import_playbook: filesystem_stop.yml
  tags: [filesystem_stop, recovery, single]
  vars: {drill_many: true}

- name: The only master moves to another host
  import_playbook: filesystem_other_node.yml
  tags: [filesystem_other_node, recovery, shared]
  vars: {drill_many: true}

- name: The only master is killed with recovery disabled
  import_playbook: no_recovery.yml
  tags: [no_recovery, control, none]
  vars: {drill_many: true}

- name: Write the report index
  import_playbook: engine/close.yml
