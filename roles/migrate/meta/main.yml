---
galaxy_info:
  author: spark-ha
  description: Switch safely between Apache's daemons and sparkd
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
