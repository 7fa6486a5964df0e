---
# Runs one failure test (drill). plugins/plugin_utils/drills/definitions.py defines its fault, its steps and its pass thresholds.

- name: A worker is killed with its executors and drivers
  import_playbook: engine/run.yml
  vars: {drill_name: worker_kill}
