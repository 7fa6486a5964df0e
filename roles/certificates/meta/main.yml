---
galaxy_info:
  author: spark-ha
  description: Issue and renew the certificates of a secure cluster
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
