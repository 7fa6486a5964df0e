---
# The role `spark` also writes conf/workers. It is not used here, because it would apply all other pending configuration changes too.
- name: Update conf/workers
  host_files:
    files:
      - path: "{{ spark_conf_dir }}/workers"
        content: "{{ lookup('spark_ha.standalone.template', 'workers.j2') }}"
  become: true
  tags: [spark_configure]
