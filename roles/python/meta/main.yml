---
galaxy_info:
  author: spark-ha
  description: Find or install the Python that Ansible, sparkd and PySpark use on a host, and link /opt/spark-ha/python3 to it
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
