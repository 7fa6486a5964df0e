---
# Switches a running cluster from open to secure and back, removes a user's access, and repairs expired certificates.
scenario:
  test_sequence:
    - destroy
    - create
    - prepare
    - converge
    - side_effect
    - destroy
ansible:
  playbooks:
    side_effect: side_effect.yml
