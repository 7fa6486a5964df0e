---
galaxy_info:
  author: spark-ha
  description: Select new workers and add them to the configuration of the other hosts
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
