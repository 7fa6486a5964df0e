---
# Deploys with the commit in PREVIOUS_RELEASE, starts drivers, and upgrades the cluster with this checkout.
# Then rebuilds the cluster from the backup of that commit.
scenario:
  test_sequence:
    - create
    - prepare
    - converge
    - verify
    - idempotence
    - verify restore.yml
    - destroy
ansible:
  playbooks:
    prepare: prepare.yml
    verify: verify.yml
