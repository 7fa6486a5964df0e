---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: Work is submitted while there is no master
  import_playbook: engine/run.yml
  vars: {drill_name: submissions_during_outage}
