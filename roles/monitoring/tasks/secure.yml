---
# Prometheus sets the CA and the token per job, so each secure cluster has its own jobs and targets files.
- name: Create the cluster's directory
  ansible.builtin.file:
    path: "{{ _monitoring_secure_dir }}"
    state: directory
    mode: "0755"

- name: Write the CA certificate
  ansible.builtin.copy:
    dest: "{{ _monitoring_secure_dir }}/web-ca.pem"
    content: "{{ __monitoring_ca.content | b64decode }}"
    mode: "0600"
  diff: false

- name: Write the tokens, which can read only the metrics
  ansible.builtin.copy:
    dest: "{{ _monitoring_secure_dir }}/{{ item.key }}"
    content: "{{ item.value }}\n"
    mode: "0600"
  loop: "{{ _monitoring_tokens | dict2items }}"
  no_log: true
  diff: false

- name: Write the scrape targets that require TLS
  ansible.builtin.copy:
    dest: "{{ _monitoring_secure_dir }}/{{ item }}.json"
    content: "{{ _monitoring_targets | selectattr('labels.job', 'eq', item) | to_nice_json }}\n"
    mode: "0644"
  loop: "{{ _monitoring_tls_jobs }}"

# Stored by 0.2.0 or earlier: a client certificate, with which Prometheus scraped the workers.
- name: Reject a client certificate that can read job logs
  when: (_monitoring_secure_dir ~ '/web.pem') is exists
  ansible.builtin.fail:
    msg: >-
      {{ _monitoring_secure_dir | realpath }}/web.pem is a client certificate of release 0.2.0, which can read job logs. Delete that file
      and rules/secure-{{ _monitoring_name }}.yml, run this playbook again, and reload Prometheus with the new prometheus.yml. Then revoke
      the previous token with: sparkd revoke --subject monitoring
