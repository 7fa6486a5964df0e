---
- name: "Wait for the daemons to reach the stage {{ _sparkd_stage }}"
  run_once: true
  delegate_to: "{{ (cluster_masters | select('in', ansible_play_hosts) + ansible_play_hosts) | first }}"
  become: true
  cluster_secret_stage:
    masters: "{{ cluster_masters | spark_ha.standalone.endpoints(hostvars, 'spark_master_webui_port') }}"
    version: "{{ __sparkd_secrets.rotation.version }}"
    stage: "{{ _sparkd_stage }}"
    # A worker whose host has just gone down delays the rotation until the worker is DEAD.
    timeout: "{{ cluster_option.spark_worker_timeout_s + 30 }}"
    limited: "{{ ansible_limit is defined }}"
  register: __sparkd_stage

- name: Leave the rotation to a run that includes all hosts
  when: not __sparkd_stage.reached
  ansible.builtin.meta: end_play
