---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: The only master moves to another host
  import_playbook: engine/run.yml
  vars: {drill_name: filesystem_other_node}
