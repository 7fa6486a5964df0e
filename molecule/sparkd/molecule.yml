---
# The release gate runs this scenario. It deploys the default cluster on three hosts, one of which initially accepts only a password.
# Runs the security checks, every command in the README, and a restore into a rebuilt cluster. Then turns security off, migrates to
# Apache's daemons and repeats the quick commands. `make lab-test SCENARIO=faults` runs the drills.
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
    - side_effect ${MOLECULE_DRILLS:-../shared/handed_over.yml}
    - side_effect ../shared/secure.yml
    - side_effect ${MOLECULE_LONG:-../shared/long.yml}
    - side_effect ../shared/degraded.yml
    - side_effect ${MOLECULE_LONG:-../shared/rebuilt.yml}
    - side_effect
    - side_effect migration.yml
    - side_effect apache.yml
    - destroy
ansible:
  playbooks:
    prepare: ../default/prepare.yml
    side_effect: ../shared/verbs.yml
