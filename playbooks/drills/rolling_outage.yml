---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: Three leaders are killed in succession
  import_playbook: engine/run.yml
  vars: {drill_name: rolling_outage}
