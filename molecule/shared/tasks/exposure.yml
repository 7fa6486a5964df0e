---
# Verifies that all ports need credentials and that no secret is exposed. A client-mode application must run on driver_host.
- name: Copy the checks
  ansible.builtin.copy:
    src: "{{ playbook_dir }}/../shared/files/security/"
    dest: /run/molecule-security/
    mode: "0644"

- name: Verify that every listening port rejects clients without credentials
  ansible.builtin.command: "/opt/spark-ha/python3 -B /run/molecule-security/ports.py {{ ansible_host }}"
  register: ports
  changed_when: false

- name: Verify that the application's ports were among them
  when: inventory_hostname == driver_host
  ansible.builtin.assert:
    that: "['driver:', 'block manager:', 'application UI:'] | reject('in', ports.stdout) == []"
    fail_msg: "{{ ports.stdout }}"
    quiet: true

- name: Read a master's secrets
  when: inventory_hostname == groups['spark_masters'] | first
  ansible.builtin.command: "/opt/spark-ha/python3 -B /run/molecule-security/secret_values.py"
  register: secrets
  changed_when: false
  no_log: true

- name: Search logs, journals, command lines, pages, event logs and drill records for secrets
  ansible.builtin.command:
    cmd: >-
      /opt/spark-ha/python3 -B /run/molecule-security/leaks.py --host {{ ansible_host }}
      /run/molecule-application /var/lib/spark-ha-drill /srv/shared/run
    stdin: &secrets "{{ hostvars[groups['spark_masters'] | first].secrets.stdout }}"
  register: leaks
  changed_when: false
  failed_when: false
  no_log: true

- name: Write and unpack a support archive
  when: inventory_hostname == driver_host
  delegate_to: localhost
  become: false
  vars: {ansible_become: false}
  ansible.builtin.import_tasks: support.yml

- name: Search the drill reports and the support archive for secrets
  when: inventory_hostname == driver_host
  delegate_to: localhost
  vars: {ansible_become: false}
  ansible.builtin.command:
    argv: ["{{ ansible_playbook_python }}", -B, "{{ playbook_dir }}/../shared/files/security/leaks.py",
           "{{ playbook_dir }}/../../reports", "{{ support_folder }}"]
    stdin: *secrets
  register: reports
  changed_when: false
  failed_when: false
  no_log: true

- name: Verify that no secret was found
  ansible.builtin.assert:
    that: leaks.rc == 0 and reports.rc | default(0) == 0
    fail_msg: "{{ [leaks.stdout, leaks.stderr, reports.stdout | default(''), reports.stderr | default('')] | join('\n') }}"
    quiet: true

- name: Show what was checked
  ansible.builtin.debug:
    msg: "{{ [ports, leaks, reports] | map(attribute='stdout_lines', default=[]) | flatten }}"
