---
galaxy_info:
  author: spark-ha
  description: Inject a fault under load, roll it back, and report how the cluster recovered
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
