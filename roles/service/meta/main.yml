---
galaxy_info:
  author: spark-ha
  description: Probe, start, stop, restart and remove the cluster's services in a safe order
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
