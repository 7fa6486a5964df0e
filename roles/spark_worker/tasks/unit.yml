---
- name: Install the systemd unit of the worker
  become: true
  host_files:
    files:
      - path: "{{ _spark_worker_unit_file }}"
        content: "{{ lookup('spark_ha.standalone.template', 'systemd/spark-worker.' ~ spark_daemons ~ '.service.j2') }}"
  register: __spark_worker_files
