---
galaxy_info:
  author: spark-ha
  description: Run Spark Connect servers as systemd units
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
