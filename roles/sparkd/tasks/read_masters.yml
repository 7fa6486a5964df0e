---
# The caller includes this file for a single host. Do not add run_once to this task: an unreachable master would then abort the play,
# despite ignore_unreachable.
- name: Read the secret files of each master
  become: true
  sparkd_secrets:
    directory: "{{ hostvars[item].sparkd_secrets_dir | default(sparkd_secrets_dir) }}"
    # This directory has the secrets if the cluster is secure, or was secure until this run.
    preferred: "{{ cluster_secure_secrets_dir }}"
    revocations: "{{ cluster_revocations_file }}"
    skip_untrusted: true
  delegate_to: "{{ item }}"
  vars:
    ansible_connection: "{{ lookup('spark_ha.standalone.delegate_connection') }}"
  # Masters that are not part of this run come first. This run cannot change their password hashes, so these hashes take precedence.
  # Former masters come last. Only they have the secrets if this run replaces all masters.
  loop: >-
    {{ (cluster_masters | reject('in', ansible_play_hosts)) + (cluster_masters | select('in', ansible_play_hosts))
       + ansible_play_hosts | spark_ha.standalone.former_masters(hostvars, cluster_masters) }}
  register: __sparkd_read
  ignore_unreachable: true
  no_log: true
  check_mode: false

- name: Record the masters' secrets for all hosts
  run_once: true
  vars:
    # On a worker that becomes a master of a secure cluster, submitted code could have created the files in sparkd_secrets_dir.
    _sparkd_protected: "{{ __sparkd_read.results | selectattr('preferred', 'defined') | selectattr('preferred') }}"
    _sparkd_usable: >-
      {{ (_sparkd_protected if cluster_option.cluster_secure and _sparkd_protected else __sparkd_read.results)
         | selectattr('secrets', 'defined') | selectattr('secrets') }}
  ansible.builtin.set_fact:
    __sparkd_masters: "{{ _sparkd_usable | map(attribute='secrets') }}"
    __sparkd_master_names: "{{ _sparkd_usable | map(attribute='item') }}"
    __sparkd_unreachable: "{{ __sparkd_read.results | selectattr('unreachable', 'defined') | map(attribute='item') }}"
  no_log: true

- name: Reject new secrets while a master is unreachable
  run_once: true
  ansible.builtin.fail:
    msg: >-
      No reachable master has sparkd's secrets, and {{ __sparkd_unreachable | join(', ') }} cannot be reached. New secrets could lock out
      the existing cluster. Repair the unreachable masters, or remove them from the group spark_masters.
  when: __sparkd_masters | length == 0 and __sparkd_unreachable | length > 0

# If the skipped files are the cluster's only secrets, new secrets would lock the masters out of the state store.
- name: Reject secret files that root does not own
  run_once: true
  vars:
    _sparkd_untrusted: "{{ __sparkd_read.results | selectattr('untrusted', 'defined') | selectattr('untrusted') }}"
  ansible.builtin.fail:
    msg: >-
      No master has trustworthy secrets. On {{ _sparkd_untrusted | map(attribute='item') | join(', ') }}, these paths are symlinks or do
      not belong to root: {{ _sparkd_untrusted | map(attribute='untrusted') | flatten | unique | join(', ') }}. Submitted code could have
      created them. If they are the cluster's secrets, make root the owner of the directory and its files. Otherwise remove them.
  when: __sparkd_masters | selectattr('zookeeper', 'defined') | length == 0 and _sparkd_untrusted | length > 0
