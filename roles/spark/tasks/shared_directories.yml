---
- name: Create the shared event log directory on the first history server
  ansible.builtin.include_tasks: event_log.yml
  when: inventory_hostname in cluster_history[:1] and cluster_event_log_path | length > 0

- name: Create the shared warehouse directory on one host
  ansible.builtin.include_tasks: warehouse.yml
  when: cluster_warehouse_path | length > 0 and inventory_hostname in cluster_warehouse_hosts[:1]
