---
galaxy_info:
  author: spark-ha
  description: Restore a backup into an empty or incorrect state store
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
