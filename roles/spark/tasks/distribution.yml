---
# The scala and zookeeper roles also read the registered result.
- name: >-
    Prepare the Spark archive on the controller (the first run downloads about 450 MB):
    {{ spark_version ~ (', in the background' if _spark_background_download_s is defined else '') }}
  delegate_to: localhost
  run_once: true
  vars:
    # Unlike the become keyword, this variable overrides ansible_become from the inventory.
    ansible_become: false
    # The download uses the pip, and the pip configuration, of the Python that runs Ansible.
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  spark_artifact:
    version: "{{ spark_version }}"
    source: "{{ spark_source }}"
    cache_dir: "{{ cluster_cache_dir }}"
    mirrors: "{{ cluster_option.spark_mirrors }}"
    checksum: "{{ spark_checksum or _spark_checksums[spark_source][spark_version] | default('') }}"
    path: "{{ spark_local_file or omit }}"
  register: spark_artifact
  # With this time limit, the role lab starts the download in the background. The cache's lock makes a later download wait for the result.
  async: "{{ _spark_background_download_s | default(0) }}"
  poll: 0
  # Check mode also fills the cache, because later tasks need the versions of the jars in the archive.
  check_mode: false
