---
# These tasks change nothing, so a switch also runs them before it stops the cluster.
# The role `preflight` makes the same check. It is repeated here for playbooks that use this role without preflight.
- name: Reject the rotation of a secret that the inventory sets
  run_once: true
  when: >-
    ('cluster' in cluster_option.sparkd_rotate and sparkd_cluster_secret is truthy)
    or ('rest' in cluster_option.sparkd_rotate and (cluster_rest_key or sparkd_rest_key) is truthy)
    or ('spark' in cluster_option.sparkd_rotate and (spark_auth_secret or sparkd_user_registry) is truthy)
  ansible.builtin.fail:
    msg: >-
      sparkd_rotate ({{ cluster_option.sparkd_rotate | join(', ') }}) cannot replace a secret that the inventory sets in
      sparkd_cluster_secret, sparkd_rest_key, spark_rest_filters, spark_auth_secret or sparkd_user_registry. Put a new secret in that
      variable and run without sparkd_rotate, or remove the secret from the inventory and run again.

# Each secret is taken from the first source that has it: the inventory, a master, or any other host. If none has it, it is generated.
- name: Read the secrets from the masters
  ansible.builtin.include_tasks: read_masters.yml
  run_once: true

- name: Read the secrets from the other hosts if no master has them
  when: __sparkd_masters | selectattr('cluster', 'defined') | selectattr('rest', 'defined') | length == 0
  become: true
  sparkd_secrets:
    directory: "{{ sparkd_secrets_dir }}"
    # A former master whose unit is already removed may still have this directory.
    preferred: "{{ cluster_secure_secrets_dir if cluster_option.cluster_secure else omit }}"
    # A secure cluster must not adopt a signing key from a directory that submitted code can replace.
    names: "{{ ['cluster', 'spark'] if cluster_option.cluster_secure else omit }}"
    skip_untrusted: true
  register: __sparkd_host
  no_log: true
  check_mode: false

# A worker may have received a change that all reachable masters have missed.
- name: Read the versions of each host's secrets
  become: true
  sparkd_secrets:
    directory: "{{ spark_state_dir }}/secret-versions"
    names: [versions]
    skip_untrusted: true
  register: __sparkd_versions
  check_mode: false

- name: Read the revoked tokens and the former users from -e @BACKUP
  run_once: true
  backup_access:
  register: __sparkd_backup

- name: Find the newest value of each secret
  run_once: true
  ansible.builtin.set_fact:
    __sparkd_current: "{{ _sparkd_deployed | spark_ha.standalone.current_secrets(_sparkd_given, cluster_option.sparkd_rotate) }}"
  no_log: true

- name: Reject secrets that could undo a rotation
  run_once: true
  when: __sparkd_current.problem | length > 0
  ansible.builtin.fail:
    msg: "{{ __sparkd_current.problem | spark_ha.standalone.runnable }} No secret was changed."

- name: Select or generate the secrets
  run_once: true
  ansible.builtin.set_fact:
    __sparkd_secrets: >-
      {{ __sparkd_current.known | spark_ha.standalone.sparkd_secret_set(
           _sparkd_given, cluster_option.sparkd_rotate, now().timestamp(),
           cluster_option.sparkd_rest_overlap_s if __sparkd_current.allows_overlap else 0, cluster_option.cluster_secure) }}
  no_log: true

- name: Reject the secrets of an open cluster
  run_once: true
  when: __sparkd_secrets.exposed_variables | length > 0
  ansible.builtin.fail:
    msg: >-
      Jobs could read these secrets while the cluster was open, so a secure cluster must not keep them:
      {{ __sparkd_secrets.exposed_variables | join(', ') }}. No secret was changed. Give each variable a new value, or remove it to get a
      generated secret. If spark_rest_filters has a secretKey, that key takes the place of sparkd_rest_key.

- name: Select or generate Spark's secret, the logins and the tokens
  when: cluster_option.cluster_secure
  run_once: true
  ansible.builtin.set_fact:
    __sparkd_secrets: >-
      {{ __sparkd_secrets | spark_ha.standalone.sparkd_secure_set(
           __sparkd_current.known, _sparkd_given, cluster_option.sparkd_rotate, cluster_option.spark_web_users,
           {'shared': cluster_option.spark_shared_secret_enabled, 'connect': cluster_connect | length > 0}
           if cluster_option.spark_separate_users else {}) }}
  no_log: true

- name: Validate a change of the separate users before the masters apply it
  when:
    - cluster_option.cluster_secure and cluster_option.spark_separate_users
    - __sparkd_masters | map(attribute='users', default='') | unique | list != [__sparkd_secrets.users | trim]
  any_errors_fatal: true
  block:
    - name: Verify that the users may change
      run_once: true
      users_guard:

    - name: Validate the users' accounts
      when: cluster_has_spark and 'preflight_without_python' not in group_names
      become: true
      users_guard:
        accounts: true
      check_mode: true
      changed_when: false
      diff: false
