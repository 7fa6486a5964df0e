---
- name: Check whether the worker needs a restart
  become: true
  service_turn:
    unit: "{{ cluster_unit_worker }}"
    state: probe
    watch: "{{ _spark_worker_stamp }}"
    name: "{{ cluster_address }}"
  register: __spark_worker
