---
galaxy_info:
  author: spark-ha
  description: Verify that users and the worker can use the installation on each changed host
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
