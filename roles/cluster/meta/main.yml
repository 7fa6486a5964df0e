---
galaxy_info:
  author: spark-ha
  description: Variables that several roles share, computed from the inventory
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies: [facts]
