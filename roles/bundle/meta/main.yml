---
galaxy_info:
  author: spark-ha
  description: Download the software for a controller without network access
  license: Apache-2.0
  min_ansible_version: "2.22"
# This role must contact no host. It therefore does not depend on the role `cluster`, which may gather facts from the hosts.
dependencies: []
