---
# Deploys Apache's daemons on new hosts, one of which initially accepts only a password. Then kills the leader and runs every command
# in the README.
scenario:
  test_sequence:
    - destroy
    - create
    - prepare
    - converge
    - verify ../shared/remember.yml
    - idempotence
    - verify ../shared/unchanged.yml
    - verify
    - side_effect long.yml
    - side_effect
    - side_effect ../shared/add_workers.yml
    - side_effect ../shared/gone.yml
    - destroy
ansible:
  playbooks:
    prepare: prepare.yml
    side_effect: ../shared/verbs.yml
