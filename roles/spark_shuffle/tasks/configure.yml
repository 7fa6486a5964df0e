---
- name: Create the group of the shuffle service
  when: cluster_option.spark_separate_users
  become: true
  ansible.builtin.group: {name: "{{ cluster_shuffle_group }}", system: true}

- name: Create the account of the shuffle service
  when: cluster_option.spark_separate_users
  become: true
  ansible.builtin.user:
    name: "{{ cluster_shuffle_user }}"
    group: "{{ cluster_shuffle_group }}"
    comment: Apache Spark shuffle service
    home: /nonexistent
    create_home: false
    shell: /usr/sbin/nologin
    system: true

- name: Install the systemd unit of the shuffle service
  become: true
  host_files:
    files:
      - path: "{{ _spark_shuffle_source }}"
        state: "{{ 'file' if cluster_option.spark_separate_users else 'absent' }}"
        content: "{{ lookup('ansible.builtin.file', cluster_templates ~ '/../jvm/shuffle/PerAppShuffle.java', rstrip=false) }}"
      - path: "{{ cluster_shuffle_secrets_dir }}"
        state: "{{ 'directory' if cluster_option.spark_separate_users else 'absent' }}"
        owner: "{{ spark_user }}"
        group: "{{ cluster_shuffle_group }}"
        mode: "2750"
      - path: "{{ _spark_shuffle_unit_file }}"
        content: "{{ lookup('spark_ha.standalone.template', 'systemd/spark-shuffle.service.j2') }}"
  register: __spark_shuffle_files
