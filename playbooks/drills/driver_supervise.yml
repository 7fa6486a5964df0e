---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: A supervised driver survives the loss of the leader and its worker
  import_playbook: engine/run.yml
  vars: {drill_name: driver_supervise}
