---
# secrets.yml has made the daemons accept the new cluster secret.
# plugins/module_utils/install/access/secret_rotation.py describes the steps.
- name: Wait until the connected daemons accept the new cluster secret
  ansible.builtin.import_tasks: rotation_wait.yml
  vars: {_sparkd_stage: ACCEPTS}

- name: Send the new cluster secret
  ansible.builtin.import_tasks: rotation_step.yml
  vars: {_sparkd_step: send}

- name: Wait until the connected daemons send the new cluster secret
  ansible.builtin.import_tasks: rotation_wait.yml
  vars: {_sparkd_stage: SENDS}

- name: Retire the old cluster secret
  ansible.builtin.import_tasks: rotation_step.yml
  vars: {_sparkd_step: retire}

- name: Wait until the masters reject the old cluster secret
  ansible.builtin.import_tasks: rotation_wait.yml
  vars: {_sparkd_stage: COMPLETE}
