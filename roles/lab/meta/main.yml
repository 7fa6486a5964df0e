---
galaxy_info:
  author: spark-ha
  description: Create lab hosts on this machine, as containers with systemd and sshd
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies:
  - role: cluster
