---
- name: Require root privileges
  ansible.builtin.import_tasks: root.yml

- name: Check whether podman is installed
  ansible.builtin.command: sh -c 'command -v podman'
  register: __lab_podman
  run_once: true
  changed_when: false
  failed_when: false
  check_mode: false

- name: Remove the lab hosts and their network
  lab_network:
    name: "{{ _lab_network }}"
    lab: "{{ lab_name }}"
    state: absent
  run_once: true
  when: __lab_podman.rc == 0

- name: Remove the lab's ssh key and known_hosts
  ansible.builtin.file:
    path: "{{ lab_dir }}"
    state: absent
  run_once: true
  when: lab_dir is regex('/[.]lab/' ~ lab_name ~ '$')

- name: Remove the lab images
  lab_image:
    distribution: "{{ lab_distribution }}"
    state: absent
  run_once: true
  when: cluster_option.lab_purge and __lab_podman.rc == 0

- name: Remove the download cache
  ansible.builtin.file:
    path: "{{ cluster_cache_dir }}"
    state: absent
  run_once: true
  when: cluster_option.lab_purge and cluster_cache_dir | basename is search('spark-ha')
