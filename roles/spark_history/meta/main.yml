---
galaxy_info:
  author: spark-ha
  description: Run Spark's history server as a systemd unit
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
