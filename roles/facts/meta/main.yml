---
galaxy_info:
  author: spark-ha
  description: Gather facts on hosts whose cluster address depends on them
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies: []
