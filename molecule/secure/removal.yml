---
# Follows the steps for removing a user in docs/security.md, after that user has copied every credential that submitted code can read.
- name: Remove a user
  hosts: spark_workers[-1]
  gather_facts: false
  any_errors_fatal: true
  become: true
  vars:
    access: /opt/spark-ha/python3 -B /run/molecule-access.py
    copies: /run/molecule-copies
    ssh: ssh -o BatchMode=yes
  tasks:
    - name: Create the user
      ansible.builtin.user: {name: leaver}

    # The full mesh lets submitted code add keys on every master, which the rotation must remove.
    - name: List the user in spark_submit_users, and let all hosts accept all ssh keys
      ansible.builtin.include_tasks:
        file: ../shared/tasks/site.yml
        apply: &controller {delegate_to: localhost, become: false}
      vars: {site_options: [--tags, "spark_install,ssh_trust_configure", -e, spark_submit_users=leaver ssh_trust_full_mesh=true]}

    - name: Copy the check
      ansible.builtin.copy: {src: files/access.py, dest: /run/molecule-access.py, mode: "0644"}

    - name: Find the leader
      ansible.builtin.include_tasks: ../shared/tasks/masters.yml

    - name: Copy the credentials and authorize two keys on each master, as submitted code can
      ansible.builtin.shell: |
        set -e
        rm -rf {{ copies }}; install -d -o spark {{ copies }}; cd {{ copies }}
        runuser -u spark -- {{ access }} copy {{ groups['spark_masters'] | join(' ') }}
        chown -R leaver .
        systemd-run --collect --unit=molecule-session --uid=spark {{ ssh }} -N {{ groups['spark_masters'] | first }}
      changed_when: true

    - name: Verify that all copies work
      ansible.builtin.command: &try
        cmd: runuser -u leaver -- {{ access }} try {{ leader }}
        chdir: "{{ copies }}"
      register: before
      changed_when: false
      failed_when: before.rc != 0 or before.stdout_lines | length != 7

    - name: Verify that a key is rejected from the address of another host
      ansible.builtin.shell: >-
        runuser -u spark -- {{ ssh }} {{ leader }} < {{ copies }}/id_ed25519
        'umask 077; cat > key; {{ ssh }} -o IdentitiesOnly=yes -i key {{ inventory_hostname }} echo accepted; rm key'
      register: moved
      changed_when: false
      failed_when: "'Permission denied' not in moved.stderr or moved.stdout != ''"

    - name: Stop the cluster
      ansible.builtin.include_tasks: {file: ../shared/tasks/site.yml, apply: *controller}
      vars: {site_playbook: playbooks/stop.yml}

    - name: Verify that the ssh session is still open
      ansible.builtin.command: systemctl is-active molecule-session # noqa: command-instead-of-module
      changed_when: false

    - name: Replace the secrets, the ssh keys and the web CA
      ansible.builtin.include_tasks: {file: ../shared/tasks/site.yml, apply: *controller}
      vars:
        site_options:
          - --extra-vars=sparkd_rotate=spark,rest,cluster sparkd_rest_overlap_s=0 ssh_trust_rotate=true certificates_rotate=web_ca
          - --extra-vars=ssh_trust_full_mesh=true

    - name: Verify that the user has left the submit group
      ansible.builtin.command: id -nG leaver
      register: member
      changed_when: false
      failed_when: member.stdout != 'leaver'

    - name: Find the new leader
      ansible.builtin.include_tasks: ../shared/tasks/masters.yml

    - name: Verify that no copy works
      ansible.builtin.command: *try
      register: after
      changed_when: false
      failed_when: after.rc != 0 or after.stdout != ''

    - name: Verify that the ssh session was closed
      ansible.builtin.command: systemctl is-active molecule-session # noqa: command-instead-of-module
      register: session
      changed_when: false
      failed_when: session.rc == 0

    - name: Turn the ssh trust off twice
      ansible.builtin.include_tasks: {file: ../shared/tasks/site.yml, apply: *controller}
      vars:
        site_options: [--tags, ssh_trust_configure, -e, ssh_trust_enabled=false]
      loop: [first, second]

    - name: Verify that no key is left, and that the second run changed nothing
      ansible.builtin.command: ls -A /home/spark/.ssh
      delegate_to: "{{ item }}"
      loop: "{{ groups['all'] }}"
      register: left
      changed_when: false
      failed_when: left.stdout != '' or site_changed | length > 0

    - name: Turn the ssh trust on again
      ansible.builtin.include_tasks: {file: ../shared/tasks/site.yml, apply: *controller}
      vars:
        site_options: [--tags, "ssh_trust_configure,ssh_trust_run"]
