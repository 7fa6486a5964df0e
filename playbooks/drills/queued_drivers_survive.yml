---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: Queued drivers survive a failover
  import_playbook: engine/run.yml
  vars: {drill_name: queued_drivers_survive}
