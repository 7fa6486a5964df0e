---
# If the download fails, site.yml repeats it and reports the cause.
- name: Start the download of Spark
  ansible.builtin.include_role:
    name: spark
    tasks_from: distribution
    rolespec_validate: false
    apply:
      tags: [lab_download]
  vars:
    _spark_background_download_s: 1800
    # The download runs on localhost, which cannot evaluate lab_dir.
    ansible_async_dir: "{{ cluster_cache_dir }}/background"
  run_once: true
  when: not ansible_check_mode
