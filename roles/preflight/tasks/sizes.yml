---
- name: Compute the sizes of workers, drivers and executors
  preflight_sizes:
  register: __preflight_sizes
  run_once: true
  when: __preflight_inventory.needs_sizes | default(false)
  check_mode: false
