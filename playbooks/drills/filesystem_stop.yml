---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: The only master is stopped and started during a word count
  import_playbook: engine/run.yml
  vars: {drill_name: filesystem_stop}
