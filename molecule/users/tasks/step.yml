---
- name: "Run the function of files/check.py: {{ item }}"
  ansible.builtin.command: /opt/spark-ha/python3 -B /srv/shared/check/check.py {{ item }}
  become: true
  changed_when: true
  when: "'spark_workers' in group_names"
