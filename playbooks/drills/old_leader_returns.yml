---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: The old leader returns
  import_playbook: engine/run.yml
  vars: {drill_name: old_leader_returns}
