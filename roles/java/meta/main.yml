---
galaxy_info:
  author: spark-ha
  description: Install a Java runtime that the selected Spark version supports
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
  - role: python
