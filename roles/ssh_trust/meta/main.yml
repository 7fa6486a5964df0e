---
galaxy_info:
  author: spark-ha
  description: Configure passwordless ssh for the Spark user between all hosts
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
