---
galaxy_info:
  author: spark-ha
  description: Save a cluster's records and secrets to one file on the controller
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
