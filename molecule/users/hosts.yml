---
- name: Prepare the hosts for files/check.py
  hosts: all
  gather_facts: false
  become: true
  tasks:
    - name: Create an account that exists before the cluster
      ansible.builtin.user: {name: bob, uid: 4242, shell: /bin/bash}

    - name: Copy the checks and the jobs to the shared directory
      ansible.builtin.copy: {src: files/, dest: /srv/shared/check/, mode: "0644", directory_mode: "0755"}
      when: inventory_hostname == 'ha1'
