---
- name: List the drivers in state UNKNOWN
  when: _restore_here
  become: true
  become_user: "{{ _restore_operator }}"
  ansible.builtin.command:
    argv: ["{{ cluster_sparkd }}", list, drivers, --state, UNKNOWN, --json, --patience, 20s]
  environment:
    SPARKD_MASTERS: >-
      {{ cluster_masters | spark_ha.standalone.endpoints(hostvars, 'spark_rest_port')
         | map('regex_replace', '^', 'https://' if cluster_option.cluster_secure else '') | join(',') }}
    SPARKD_TOKEN_FILE: "{{ cluster_sparkd_token_file }}"
    SPARKD_CA_FILE: "{{ cluster_web_ca if cluster_option.cluster_secure else '' }}"
  register: __restore_drivers
  changed_when: false
  failed_when: false

- name: Show the report
  when: _restore_here
  ansible.builtin.debug:
    msg: "{{ (_restore_worker_report + _restore_secrets_report + _restore_driver_report + _restore_upload_report)
      | join('\n') | spark_ha.standalone.runnable }}"

- name: Fail if the cluster is not healthy
  when: _restore_here and cluster_option.status_must_be_healthy
  ansible.builtin.assert:
    that: __status_report.report.healthy
    quiet: true
    fail_msg: "The records are restored, but the cluster is {{ __status_report.report.verdict }}. See the report above."
  vars:
    status_must_be_healthy: true # This is the default of the role `status`; -e overrides it.
