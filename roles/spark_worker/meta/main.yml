---
galaxy_info:
  author: spark-ha
  description: Run Spark's worker as a systemd unit, and restart workers in batches
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
