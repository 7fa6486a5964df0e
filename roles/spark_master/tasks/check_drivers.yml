---
# Playbooks that also stop other services run this check first, so that they fail before any service has stopped.
- name: Verify that a change of leader would lose no drivers
  any_errors_fatal: true
  become: true
  service_turn:
    unit: "{{ cluster_unit_master }}"
    state: probe
    watch: "{{ _spark_master_stamp }}"
    name: "{{ cluster_address }}"
    mode_file: "{{ _spark_master_mode_file }}"
    health: {kind: master, address: "{{ cluster_address }}", port: "{{ cluster_option.spark_master_webui_port }}"}
    refuse_drivers: true
    planned: true
    daemons: "{{ _spark_master_next | default(spark_daemons) }}"
    accept_driver_loss: "{{ _spark_master_accepts | default(cluster_option.accept_driver_loss) }}"
  register: __spark_master
