---
galaxy_info:
  author: spark-ha
  description: Drain workers for maintenance, or return them to service
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
