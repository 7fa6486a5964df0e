---
- name: Start an idle and a busy application
  hosts: ha1
  gather_facts: false
  become: true
  roles: [cluster]
  tasks:
    - name: Create the application directories
      ansible.builtin.file:
        path: "/tmp/{{ item }}"
        state: directory
        owner: "{{ spark_user }}"
        mode: "0755"
      loop: &applications [idle, busy]

    - name: Copy the program to the host
      ansible.builtin.copy:
        src: files/application.py
        dest: /tmp/application.py
        mode: "0644"

    - name: Submit the applications from a login shell
      ansible.builtin.command:
        argv:
          - systemd-run
          - --quiet
          - --collect
          - --unit={{ item }}
          - su
          - --login
          - "{{ spark_user }}"
          - --command=spark-submit {{ _options }} /tmp/application.py /tmp/{{ item }} {{ item }}
      loop: *applications
      changed_when: true
      vars:
        _options: --driver-memory 512m --executor-memory 512m --executor-cores 1 --total-executor-cores 2

    - name: Wait until the applications are running
      ansible.builtin.wait_for:
        path: "/tmp/{{ item }}/progress"
        search_regex: "{{ {'idle': 'started', 'busy': 'done by'}[item] }}"
        timeout: 180
      loop: *applications

- name: Upgrade to a patch release
  ansible.builtin.import_playbook: step.yml
  vars:
    version: 4.2.1
    patch_checksum: &patch_checksum sha256:d79b7c8ee41e66a9202fe6f600ca90b931ca571ae9dbdf31c58d2672e5102da0
    options: [-e, "spark_checksum={{ patch_checksum }}"]

- name: Verify that a new minor version is rejected while applications use the old one
  hosts: localhost
  gather_facts: false
  tasks:
    - name: "Run site.yml with Spark 4.3.0 alone"
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars:
        site_options: [-e, spark_version=4.3.0, -e, "spark_checksum="]
        site_refuses: 'spark_extra_versions: ["4.2.1"]'

    - name: Run the same upgrade in check mode, which only warns
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars:
        site_options: [-e, spark_version=4.3.0, -e, "spark_checksum=", --check, --diff]

    - name: Verify that the output names the fix, the applications and the services that would restart
      ansible.builtin.assert:
        that:
          - "'spark_extra_versions: [\"4.2.1\"]' in _said"
          - "'(busy, user spark)' in _said"
          - "'spark-worker.service: restart, going to change:' in _said"
        fail_msg: "{{ site_run.stdout }}\n{{ site_run.stderr }}"
        quiet: true
      vars:
        _said: "{{ (site_run.stdout ~ site_run.stderr).split() | join(' ') }}"

- name: Install the new minor version alongside the old one
  ansible.builtin.import_playbook: step.yml
  vars:
    version: 4.3.0
    old_version:
      spark_extra_versions: ["4.2.1"]
      spark_extra_checksums: {"4.2.1": *patch_checksum}
    options: [-e, "spark_checksum=", -e, "{{ old_version | to_json }}"]

- name: Roll back to the first version
  ansible.builtin.import_playbook: step.yml
  vars:
    version: 4.2.0
    options: []

- name: Stop the applications
  hosts: ha1
  gather_facts: false
  become: true
  tasks:
    - name: Create the stop files
      ansible.builtin.file:
        path: "/tmp/{{ item }}/stop"
        state: touch
        mode: "0644"
      loop: *applications

    - name: Wait until the applications have exited
      ansible.builtin.command: systemctl is-active {{ item }} # noqa: command-instead-of-module - read-only query
      register: ending
      until: ending.rc != 0
      retries: 60
      delay: 1
      changed_when: false
      failed_when: ending.rc == 0
      loop: *applications
