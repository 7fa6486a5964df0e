---
# Deploys a secure sparkd cluster with ZooKeeper recovery and the shuffle service on three hosts, one of which initially accepts only a
# password. Runs drills under real applications, the security checks, every command in the README, and a restore into a rebuilt cluster.
# Then turns security off, migrates to Apache's daemons and repeats the commands.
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
    - side_effect ${MOLECULE_DRILLS:-../../playbooks/drills/quick.yml}
    - side_effect ../shared/secure.yml
    - side_effect ${MOLECULE_LONG:-../shared/long.yml}
    - side_effect ../shared/degraded.yml
    - side_effect ${MOLECULE_LONG:-../shared/rebuilt.yml}
    - side_effect
    - side_effect apache.yml
    - destroy
ansible:
  playbooks:
    prepare: ../default/prepare.yml
    side_effect: ../shared/verbs.yml
