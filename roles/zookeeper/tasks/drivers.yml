---
# Apache's leading Master exits when its ZooKeeper server stops. The resulting change of leader can lose drivers.
- name: Check the masters for drivers that would be lost
  when: cluster_is_master and spark_recovery_mode == 'ZOOKEEPER'
  ansible.builtin.include_role: {name: spark_master, tasks_from: check_drivers, rolespec_validate: false}
  vars:
    # Check mode stops no server. Do not fail here in that mode; the next task prints a warning instead.
    _spark_master_accepts: "{{ ansible_check_mode or cluster_option.accept_driver_loss }}"

- name: Warn about drivers that would stop a real run
  when:
    - ansible_check_mode and not cluster_option.accept_driver_loss
    - __spark_master.drivers | default({}) | length > 0 and __spark_master.status != 'STANDBY'
    - __spark_master.daemons != 'sparkd' or spark_daemons != 'sparkd'
  ansible.builtin.debug:
    msg: >-
      A run without --check would fail here. This host's master is {{ __spark_master.status }}, and a change of leader may lose or rerun
      these drivers: {{ __spark_master.drivers | join(', ') }}. Wait until they have finished, or add -e accept_driver_loss=true
