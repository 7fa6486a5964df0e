---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: The leading master's host loses power
  import_playbook: engine/run.yml
  vars: {drill_name: leader_power_cut}
