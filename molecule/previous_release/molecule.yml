---
# Deploys with the commit in PREVIOUS_RELEASE, starts drivers, and upgrades the cluster with this checkout.
scenario:
  test_sequence:
    - create
    - prepare
    - converge
    - verify
    - idempotence
    - destroy
ansible:
  playbooks:
    prepare: prepare.yml
    verify: verify.yml
