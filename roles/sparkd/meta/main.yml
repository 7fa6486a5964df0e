---
galaxy_info:
  author: spark-ha
  description: Install sparkd, this project's implementation of the Spark master and worker
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
