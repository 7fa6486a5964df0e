---
- name: Create the event log directory
  become: true
  host_files:
    files:
      # All users write here, and the history server reads through the group. An existing directory keeps its owner and mode.
      - path: "{{ cluster_event_log_path }}"
        state: directory
        owner: "{{ spark_user }}"
        group: "{{ spark_group }}"
        mode: "3777"
        keep: true
        shared: true

# The Spark user tests and creates the file, because NFS may map root to nobody.
- name: Check for the marker file that identifies the shared directory
  become: true
  ansible.builtin.command:
    argv: [runuser, -u, "{{ spark_user }}", --, test, -e, "{{ cluster_event_log_mark }}"]
  register: __spark_event_log_marker
  changed_when: false
  failed_when: false
  check_mode: false

- name: Create the marker file that identifies the shared directory
  when: __spark_event_log_marker.rc != 0
  become: true
  ansible.builtin.command:
    argv: [runuser, -u, "{{ spark_user }}", --, touch, "{{ cluster_event_log_mark }}"]
    creates: "{{ cluster_event_log_mark }}"
