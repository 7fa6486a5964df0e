---
galaxy_info:
  author: spark-ha
  description: Write the settings and credentials of a client outside the cluster
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
