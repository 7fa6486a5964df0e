---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: The only master is killed twice
  import_playbook: engine/run.yml
  vars: {drill_name: single_master_restart}
