---
galaxy_info:
  author: spark-ha
  description: Record the locations that this project owns, and replace foreign files with consent
  license: Apache-2.0
  min_ansible_version: "2.22"
dependencies: []
