---
# ZooKeeper denies access to records that were written with another secret. Check the secret before any file changes. A wrong secret
# would otherwise go unnoticed until the next restart of a master.
- name: Validate the ZooKeeper secret
  when: spark_recovery_mode == 'ZOOKEEPER'
  any_errors_fatal: true
  block:
    - name: Read the recorded state store location
      become: true
      untrusted_file:
        src: "{{ item }}/{{ cluster_place_file | basename }}"
      # While cluster_secure changes, the file is still in the previous directory.
      loop: ["{{ cluster_secure_state_dir }}", "{{ spark_state_dir }}"]
      register: __sparkd_place
      failed_when: false
      check_mode: false

    - name: Reject a new secret for the existing state store
      when: __sparkd_secrets.zookeeper_changed and _sparkd_place == cluster_place.identity
      ansible.builtin.fail:
        msg: >-
          sparkd_zookeeper_secret differs from the secret that protects the records in ZooKeeper under {{ spark_zookeeper_dir }}, so no
          master could read them. No secret was changed. Also set spark_zookeeper_dir to an unused path, or restore the previous secret.

    # Only an access denial fails the run. Other errors are ignored, because the ensemble may not be deployed yet.
    - name: Check that the secret gives access to the new state store location
      when:
        - not __sparkd_secrets.zookeeper_changed and _sparkd_place not in ['', cluster_place.identity]
        # The command reads this host's file, which is outdated if the host missed a change of the secret.
        - _sparkd_by_master[inventory_hostname].zookeeper | default('') in ['', __sparkd_secrets.zookeeper]
      become: true
      become_user: "{{ cluster_master_user }}"
      ansible.builtin.command:
        argv: ["{{ cluster_sparkd }}", epoch, show, --properties-file, /dev/stdin]
        stdin: "{{ cluster_place.properties | spark_ha.standalone.spark_properties }}"
      register: __sparkd_access
      failed_when: false
      changed_when: false
      check_mode: false

    - name: Reject a state store location that denies access
      when: "'denies' in __sparkd_access.stderr | default('')"
      ansible.builtin.fail:
        msg: >-
          The records in ZooKeeper under {{ spark_zookeeper_dir }} were written with another secret than sparkd_zookeeper_secret, so no
          master could read them. No configuration was changed. Set spark_zookeeper_dir to an unused path.

# These keys verify REST tokens, and running masters reload them. Write them first, so that all masters accept a new key before any
# client signs a token with it.
- name: Write a backup's revocations and the REST keys that the masters accept
  become: true
  host_files:
    files: "{{ _sparkd_secret_files[:4] }}"
  no_log: true

- name: Write the masters' secrets
  become: true
  host_files:
    files: "{{ _sparkd_secret_files }}"
  no_log: true
