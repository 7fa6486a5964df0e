---
# Preflight has verified that all hosts are in this run and that no running work is lost. The later plays start the stopped services.
- name: Verify that the host can turn separate users on
  when: _spark_master_separates
  become: true
  users_switch:
    user: "{{ spark_user }}"
    warehouse: "{{ cluster_warehouse_path if inventory_hostname in cluster_warehouse_hosts else '' }}"
  check_mode: true
  changed_when: false

- name: Create the marker file that makes the next run finish an interrupted switch
  when: cluster_is_master or cluster_is_zookeeper
  become: true
  host_files:
    files:
      - path: /var/lib/spark-ha/switching
        # Preflight searches this text for "separate users".
        content: >
          A change {{ 'to separate users' if __preflight_verdict.turns_users_on | default(false) else 'of the security settings' }}
          has not finished. Run site.yml.

# The masters stop first. They would otherwise start queued drivers on the cores that the other services release.
- name: Stop the services
  ansible.builtin.include_role: {name: service, rolespec_validate: false}
  loop: >-
    {{ ['master'] + lookup('spark_ha.standalone.catalogue', 'applications') + ['worker', 'shuffle']
       + (['history'] if __preflight_verdict.turns_users_on | default(false) else [])
       + (['zookeeper'] if __preflight_verdict.stops_zookeeper else []) }}
  loop_control: {loop_var: _spark_master_stopping}
  vars:
    _service_spec: {name: "{{ _spark_master_stopping }}", timeout: 120}
    _service_operation: stop
    _service_options: {strict: true, with_former: "{{ _spark_master_stopping != 'zookeeper' }}"}

# Earlier jobs ran as spark_user, which can read the new secrets and act as every user.
- name: Kill the Spark user's remaining processes, and replace its start-up files
  when: _spark_master_separates
  become: true
  users_switch:
    user: "{{ spark_user }}"
