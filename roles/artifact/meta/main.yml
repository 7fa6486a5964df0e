---
galaxy_info:
  author: spark-ha
  description: Install a verified archive from the controller's cache on the hosts
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
