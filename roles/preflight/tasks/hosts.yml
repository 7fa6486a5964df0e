---
# inventory.yml must have run before, because it determines what to probe on each host.
- name: Probe each host and gather its facts
  preflight_host:
    from_inventory: true
  register: __preflight_host
  # An unreachable worker-only host is dropped from the run here, and the run continues.
  any_errors_fatal: false
  become: true
  check_mode: false
  tags: [always]

# New hosts alone do not show whether the cluster is secure, or which account ids and versions it has.
- name: Read the settings of masters and workers outside this run
  preflight_host:
    from_inventory: true
    security_only: true
  delegate_to: "{{ item }}"
  loop: "{{ _preflight_excluded_masters + _preflight_existing_workers[:2] }}"
  vars:
    ansible_connection: "{{ lookup('spark_ha.standalone.delegate_connection') }}"
    _preflight_excluded_masters: "{{ groups['spark_masters'] | reject('in', ansible_play_hosts_all) if ansible_limit is defined else [] }}"
    # add_workers.yml probes the masters itself. Two workers are a sample, so that its time does not grow with the cluster.
    _preflight_existing_workers: >-
      {{ groups['spark_workers'] | reject('in', groups['add_workers_new'] + groups['spark_masters'])
         if 'add_workers_new' in groups else [] }}
  register: __preflight_excluded
  run_once: true
  become: true
  check_mode: false
  tags: [always]

- name: Validate the hosts
  preflight_verdict:
    max_unreachable_workers: "{{ preflight_max_unreachable_workers }}"
    min_memory_mb: "{{ preflight_min_memory_mb }}"
    min_disk_mb: "{{ preflight_min_disk_mb }}"
    max_clock_skew_s: "{{ preflight_max_clock_skew_s }}"
    allow_downgrade: "{{ preflight_allow_downgrade }}"
    # Check mode restarts nothing, so the risk of losing applications causes only a warning.
    accept_application_loss: "{{ ansible_check_mode }}"
  register: __preflight_verdict
  run_once: true
  check_mode: false
  tags: [always]

# Both files compute the sizes, which can depend on the facts that further_checks.yml gathers.
- name: Run the checks that only some clusters need
  ansible.builtin.include_tasks:
    file: >-
      {{ 'further_checks.yml' if __preflight_inventory.needs_facts or __preflight_verdict.fragile or __preflight_verdict.unpredictable
         or __preflight_verdict.switch or __preflight_verdict.secrets_differ else 'sizes.yml' }}
    apply: {tags: [always]}
  tags: [always]

# This task changes the hosts, so it must follow all checks.
- name: Record the locations that this project owns
  ansible.builtin.import_role: {name: takeover, rolespec_validate: false}
  tags: [always]
