---
# A master that has left the inventory may still run and have the newest snapshot, so only an explicit request removes it from the record.
- name: Read the masters that this master has recorded
  become: true
  untrusted_file:
    src: "{{ cluster_master_state_dir }}/sparkd/store.json"
  register: __spark_master_store
  failed_when: false

- name: Forget the removed masters
  when: _spark_master_removed.forget | length > 0 and not ansible_check_mode
  become: true
  become_user: "{{ cluster_master_user }}"
  ansible.builtin.command:
    argv: "{{ [cluster_sparkd, 'forget-master', '--properties-file', '/dev/stdin', '--'] + _spark_master_removed.forget }}"
    stdin: "{{ cluster_place.properties | spark_ha.standalone.spark_properties }}"
  changed_when: true

- name: Report the masters that a real run would forget
  when: ansible_check_mode and _spark_master_removed.forget | length > 0
  ansible.builtin.debug:
    msg: "This master would forget {{ _spark_master_removed.forget | join(', ') }}."
  changed_when: true

- name: Report the removed masters that are still recorded
  when: _spark_master_removed.keep | length > 0
  ansible.builtin.debug:
    msg: >-
      These masters are recorded, but are not in the inventory: {{ _spark_master_removed.keep | join(', ') }}. If ZooKeeper lost its data,
      queued drivers would therefore become UNKNOWN. If the masters never start again, run:
      {{ 'ansible-playbook site.yml' | spark_ha.standalone.runnable }}
      -e spark_forget_masters={{ _spark_master_removed.keep | join(',') | quote }}
