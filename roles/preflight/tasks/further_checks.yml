---
# Check mode does not install Python, so no module can run on a host that lacks it. Put such hosts in a group that later plays exclude.
- name: Exclude hosts without Python from the rest of the check
  when: inventory_hostname in __preflight_verdict.unpredictable
  block:
    - name: Add the host to the group preflight_without_python
      ansible.builtin.group_by:
        key: preflight_without_python
      changed_when: false

    - name: Skip the remaining checks
      ansible.builtin.meta: end_host

- name: Gather all facts for inventory variables that use them
  ansible.builtin.setup:
    # "all" must be listed, because a list with only exclusions would gather only the minimal facts.
    gather_subset: [all, "!facter", "!ohai"]
  when: __preflight_inventory.needs_facts

- name: Validate the variables that depend on facts
  preflight_inventory:
    other_groups: "{{ preflight_other_groups }}"
    other_variables: "{{ preflight_other_variables }}"
    facts: true
  register: __preflight_inventory_with_facts
  run_once: true
  when: __preflight_inventory.needs_facts
  check_mode: false

- name: Compute the sizes
  ansible.builtin.import_tasks: sizes.yml

- name: Check whether restarting Apache's workers would affect applications
  ansible.builtin.include_tasks: {file: restarts.yml, apply: {tags: [always]}}
  when:
    - __preflight_verdict.fragile | length > 0
    # Skip the check if --tags or --skip-tags excludes the tasks that restart workers.
    - "['all', 'tagged', 'spark_worker_run'] | select('in', ansible_run_tags) | list | length > 0"
    - "'spark_worker_run' not in ansible_skip_tags"

- name: Select the hosts that change their security settings
  when: __preflight_verdict.switch
  ansible.builtin.group_by:
    key: switching_security
  changed_when: false

- name: Select the hosts whose secrets must be compared
  when: __preflight_verdict.secrets_differ
  ansible.builtin.group_by:
    key: preflight_secrets_differ
  changed_when: false
