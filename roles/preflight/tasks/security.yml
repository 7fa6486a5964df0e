---
# For playbooks without the full preflight. Run it in the first play, before any task that acts on the cluster.
- name: Verify that an open cluster's inventory sets cluster_secure
  security_guard:
  any_errors_fatal: true
  check_mode: false
  tags: [always]
