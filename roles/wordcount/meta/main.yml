---
galaxy_info:
  author: spark-ha
  description: Run a word count on the cluster and verify its result
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
