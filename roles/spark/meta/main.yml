---
galaxy_info:
  author: spark-ha
  description: Install Spark's distribution, configuration and commands on a host, without starting a daemon
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
