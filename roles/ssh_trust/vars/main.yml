---
# An earlier task computes __ssh_trust_peers once for all hosts. If that task was skipped (--start-at-task), each host computes the value.
# Do not move the `else` expression into its own variable. Jinja would evaluate that variable on every host, even when it is unused.
_ssh_trust_peers: >-
  {{ __ssh_trust_peers if __ssh_trust_peers is defined
     else groups | spark_ha.standalone.ssh_peers_json(hostvars, ansible_play_batch, '__ssh_trust_key', cluster_layout, _ssh_trust_mesh) }}
# Whether all hosts accept all keys. An open cluster protects no host, and with separate users no job can read a key.
_ssh_trust_mesh: "{{ cluster_option.ssh_trust_full_mesh or not cluster_option.cluster_secure or cluster_option.spark_separate_users }}"
_ssh_trust_rotate: >-
  {{ cluster_option.ssh_trust_rotate
     or __preflight_verdict.turns_security_on | default(false) or __preflight_verdict.may_turn_users_on | default(false) }}
