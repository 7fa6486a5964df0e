---
galaxy_info:
  author: spark-ha
  description: Validate the inventory and the hosts before anything changes
  license: Apache-2.0
  min_ansible_version: "2.22"
# This role reports all invalid variables together. It must not depend on the role `cluster`, or Ansible would stop at the first one.
dependencies: []
