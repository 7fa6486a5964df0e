---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: The host of the Spark and ZooKeeper leaders loses power
  import_playbook: engine/run.yml
  vars: {drill_name: leader_power_cut_both}
