---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: ZooKeeper temporarily loses its quorum
  import_playbook: engine/run.yml
  vars: {drill_name: zookeeper_quorum_loss}
