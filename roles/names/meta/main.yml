---
galaxy_info:
  author: spark-ha
  description: Configure name resolution between the cluster hosts
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
