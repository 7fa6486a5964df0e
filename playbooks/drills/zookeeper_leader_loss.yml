---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: The ZooKeeper leader is lost
  import_playbook: engine/run.yml
  vars: {drill_name: zookeeper_leader_loss}
