---
galaxy_info:
  author: spark-ha
  description: Probe every service of the cluster and report its health as a table or as JSON
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
