---
# site.yml runs this entry point twice, so that the services start during the build.
- name: "Build missing class data archives{{ ', which takes a few minutes' if _spark_waits_for_archives else ' in the background' }}"
  become: true
  class_archives:
    homes: >-
      {{ [_spark_version_dir]
         + (_spark_extra_versions if _spark_has_extra_versions else []) | map('regex_replace', '^', spark_install_root ~ '/spark-') }}
    java_home: "{{ cluster_option.spark_environment.JAVA_HOME | default(cluster_java_home, true) }}"
    python: "{{ cluster_python }}"
    conf_dir: "{{ spark_conf_dir }}"
    changed_paths: "{{ __spark_configuration.paths | default([]) }}"
    wait: "{{ _spark_waits_for_archives }}"
  register: __spark_class_archives
  when: cluster_option.spark_class_archive
  tags: [spark_install, spark_configure]
