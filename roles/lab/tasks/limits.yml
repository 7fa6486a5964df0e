---
- name: Record whether the hosts can enforce job limits
  run_once: true
  vars:
    ansible_become: false
    _lab_can_limit_jobs: "{{ ansible_play_hosts | map('extract', hostvars, ['__lab_host', 'can_limit_jobs']) is all }}"
  block:
    - name: Turn off job limits
      when: not _lab_can_limit_jobs
      ansible.builtin.copy:
        dest: "{{ lab_no_limits_file }}"
        mode: "0644"
        content: |
          ---
          # Written by make cluster, because the hosts lack the cgroup controllers memory and cpu. make down removes this file.
          spark_job_limits: false

    - name: Report that job limits are off
      when: not _lab_can_limit_jobs
      ansible.builtin.debug:
        msg: >-
          This machine cannot give the containers the cgroup controllers memory and cpu, so the lab runs without job limits.
          {{ lab_no_limits_file }} sets spark_job_limits to false. All other defaults apply.

    - name: Keep job limits on
      when: _lab_can_limit_jobs
      ansible.builtin.file:
        path: "{{ lab_no_limits_file }}"
        state: absent
