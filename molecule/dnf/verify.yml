---
- name: Verify the sources of Python and Java
  hosts: all
  gather_facts: false
  tasks:
    - name: Read the links
      ansible.builtin.raw: readlink /opt/spark-ha/python3 /opt/spark-ha/java
      register: links
      changed_when: false
      failed_when: links.stdout.split() | join(' ') is not match(_archives if python_archive is defined else _packages)
      vars:
        _packages: /usr/bin/python3.12 /usr/lib/jvm/jre-17-openjdk$
        _archives: /opt/spark-ha/python-\w+/bin/python3 /opt/spark-ha/java-\w+$

    # Only the package python3.12 requires the newer OpenSSL.
    - name: Verify that one transaction has upgraded OpenSSL and OpenSSH, or that both are unchanged
      ansible.builtin.raw: rpm --query --queryformat '%{VERSION} %{INSTALLTID}\n' openssl-libs openssh openssh-server
      become: true
      register: packages
      changed_when: false
      failed_when: packages.stdout_lines | unique | length != 1 or packages.stdout.split()[0] != ('1' if python_archive is defined else '2')

- name: Run a PySpark application
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Count words on every worker
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars:
        site_playbook: playbooks/wordcount.yml
        site_options: [-e, wordcount_every_worker=true]
