---
galaxy_info:
  author: spark-ha
  description: Run Spark's external shuffle service as a systemd unit on sparkd worker hosts
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
