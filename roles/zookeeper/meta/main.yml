---
galaxy_info:
  author: spark-ha
  description: Deploy a ZooKeeper ensemble, and preserve its ids, data and quorum during changes
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
