---
galaxy_info:
  author: spark-ha
  description: Prevent two playbook runs from changing a cluster at the same time
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
