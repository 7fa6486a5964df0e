---
# CI runs this scenario. It deploys the variables of inventory/example, with separate users.
scenario:
  test_sequence:
    - create
    - prepare
    - converge
    - verify ../shared/remember.yml
    - idempotence
    - side_effect forgotten.yml
    - verify ../shared/unchanged.yml
    - verify
    - side_effect ../../playbooks/drills/leader_kill.yml
    - side_effect
    - destroy
ansible:
  playbooks:
    prepare: prepare.yml
    side_effect: jobs.yml
