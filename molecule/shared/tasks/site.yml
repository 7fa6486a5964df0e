---
# Runs site.yml (or site_playbook) as a user would, with this run's inventories (or site_inventories). Sets site_run, site_changed (recap
# lines with changes) and site_output. If site_refuses is set, the run must fail and its output must contain that text.
- name: Run site.yml
  ansible.builtin.command:
    argv: >-
      {{ [site_root ~ '/.venv/bin/ansible-playbook'] + _inventories + site_overrides | default(_overrides) + site_options | default([])
         + [site_playbook | default('site.yml')] }}
    chdir: "{{ site_root }}"
  environment:
    ANSIBLE_CONFIG: "{{ site_root }}/ansible.cfg"
    ANSIBLE_COLLECTIONS_PATH: "{{ site_root }}/collections"
    ANSIBLE_FORCE_COLOR: "0"
  register: site_run
  changed_when: false
  failed_when: false
  check_mode: false
  vars:
    # Without these overrides, a run after a migration or a switch would return the cluster to the inventory's settings.
    _overrides: >-
      {{ (['-e', 'spark_daemons=' ~ site_daemons] if site_daemons is defined else [])
         + (['-e', 'cluster_secure=' ~ cluster_secure] if cluster_secure is defined else []) }}
    _inventories: "{{ site_inventories | default(ansible_inventory_sources) | map('regex_replace', '^', '--inventory=') | list }}"
    site_root: "{{ lookup('ansible.builtin.env', 'MOLECULE_PROJECT_DIRECTORY') }}"

- name: Verify the result of the run
  ansible.builtin.assert:
    that: site_run.rc != 0 and site_refuses in site_run.stdout ~ site_run.stderr if site_refuses is defined else site_run.rc == 0
    fail_msg: "{{ _what }}:\n{{ site_run.stdout_lines[-60:] | join('\n') }}\n{{ site_run.stderr }}"
    quiet: true
  vars:
    _what: "{{ site_playbook | default('site.yml') }} {{ 'did not fail with: ' ~ site_refuses if site_refuses is defined else 'failed' }}"

- name: Read the recap
  ansible.builtin.set_fact:
    site_changed: "{{ site_run.stdout_lines | select('search', ' changed=[1-9]') | map('trim') }}"
    site_output: "{{ site_run.stdout_lines | reject('match', '^(ok|skipping|TASK|PLAY|$)') | join('\n') }}"
