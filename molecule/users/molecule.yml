---
# Turns on separate users and job limits on a running secure cluster. Two users then run jobs, and each is denied the other's work.
scenario:
  test_sequence:
    - destroy
    - create
    - prepare
    - converge
    - verify ../shared/remember.yml
    - idempotence
    - verify ../shared/unchanged.yml
    - side_effect
    - side_effect ../../playbooks/wordcount.yml
    - side_effect changes.yml
    - side_effect off.yml
    - destroy
ansible:
  playbooks:
    prepare: prepare.yml
    side_effect: jobs.yml
