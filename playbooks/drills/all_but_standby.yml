---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: The leader and all workers are lost
  import_playbook: engine/run.yml
  vars: {drill_name: all_but_standby}
