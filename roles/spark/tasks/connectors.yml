---
# With run_once, an unreachable master would abort the play despite ignore_unreachable.
- name: Read connectors.lock from the masters
  become: true
  untrusted_file:
    src: "{{ spark_conf_dir }}/connectors.lock"
  delegate_to: "{{ item }}"
  vars:
    ansible_connection: "{{ lookup('spark_ha.standalone.delegate_connection') }}"
  loop: "{{ groups['spark_masters'] if inventory_hostname == ansible_play_hosts[0] else [] }}"
  register: __spark_locks
  failed_when: false
  ignore_unreachable: true

- name: Resolve and download spark_connectors on the controller (the first run downloads about 700 MB for s3)
  run_once: true
  connector_lock:
  register: __spark_connectors

- name: Upload the connectors' jars
  become: true
  spark_configuration: {only_new_jars: true}
  # No driver may get a property that names a class that another host's executors lack.
  any_errors_fatal: true

# A cluster with a catalog always has connectors, because the catalog needs its database driver.
- name: Test the catalog's database
  ansible.builtin.import_tasks: catalog_login.yml
