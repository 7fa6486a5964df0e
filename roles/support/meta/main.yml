---
galaxy_info:
  author: spark-ha
  description: Write an archive with the status, configuration and logs of a cluster for a bug report
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
