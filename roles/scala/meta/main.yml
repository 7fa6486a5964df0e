---
galaxy_info:
  author: spark-ha
  description: Install and test the Scala version that matches Spark
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
