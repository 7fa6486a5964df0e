---
galaxy_info:
  author: spark-ha
  description: Write the cluster's Prometheus configuration and Grafana dashboard on the controller
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
