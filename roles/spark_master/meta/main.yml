---
galaxy_info:
  author: spark-ha
  description: Run Spark's master as a systemd unit, and apply changes with rolling restarts
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
