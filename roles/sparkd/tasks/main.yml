---
# This role has four more entry points: select_secrets.yml, secrets.yml, which the role `spark` runs, rotate.yml and prune.yml.
- name: Install sparkd
  tags: [sparkd_install]
  block:
    - name: "Query the version and architecture of {{ sparkd_python }}"
      ansible.builtin.command:
        argv:
          - "{{ cluster_sparkd_interpreter }}"
          - -I
          - -c
          - "import platform, sys; print('%d.%d-%s' % (*sys.version_info[:2], platform.machine()))"
      register: __sparkd_python
      changed_when: false
      check_mode: false

    - name: Build the sparkd archives on the controller
      delegate_to: localhost
      run_once: true
      vars:
        ansible_become: false
        ansible_python_interpreter: "{{ ansible_playbook_python }}"
      sparkd_tree:
        package: "{{ cluster_daemons_src }}/sparkd"
        targets: "{{ ansible_play_hosts | map('extract', hostvars, ['__sparkd_python', 'stdout']) | map('trim') | unique | sort }}"
        python: "{{ sparkd_python }}"
        cache_dir: "{{ cluster_cache_dir }}"
      register: __sparkd_trees

    - name: Install and activate sparkd
      become: true
      sparkd_install:
        archive: "{{ _sparkd_archive }}"
        dest: "{{ sparkd_install_root }}/{{ _sparkd_archive.name | splitext | first }}"
        home: "{{ sparkd_home }}"
        python: "{{ sparkd_python }}"
