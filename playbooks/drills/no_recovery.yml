---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: The only master is killed with recovery disabled
  import_playbook: engine/run.yml
  vars: {drill_name: no_recovery}
