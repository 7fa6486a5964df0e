---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: A worker's host loses power during a shuffle
  import_playbook: engine/run.yml
  vars: {drill_name: worker_power_cut_fetch}
