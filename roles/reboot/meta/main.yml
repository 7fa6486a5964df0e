---
galaxy_info:
  author: spark-ha
  description: Reboot the cluster's hosts for OS maintenance without an outage
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
