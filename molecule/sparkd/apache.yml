---
- name: Verify the migrated cluster
  ansible.builtin.import_playbook: ../shared/verify.yml
  vars: &apache
    spark_daemons: apache
    site_daemons: apache
    cluster_secure: false

- name: Record processes and files
  ansible.builtin.import_playbook: ../shared/remember.yml

- name: Verify that another run would change nothing
  ansible.builtin.import_playbook: ../shared/unchanged.yml
  vars: *apache

- name: Hand over leadership
  ansible.builtin.import_playbook: ../shared/handed_over.yml
  vars: *apache
  when: brief

# These commands include a handover. The shortened scenario runs them only with sparkd.
- name: Run the commands from the README
  ansible.builtin.import_playbook: ../shared/verbs.yml
  vars: *apache
  when: not brief

- name: Destroy the cluster
  ansible.builtin.import_playbook: ../shared/gone.yml
  vars: *apache
