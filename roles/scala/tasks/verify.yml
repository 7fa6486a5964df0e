---
- name: "Run Scala in a login shell of {{ spark_user }}"
  become: true
  ansible.builtin.command:
    argv: [runuser, -l, "{{ spark_user }}", -c, "{{ lookup('spark_ha.standalone.template', 'scala/verify.sh.j2') }}"]
  register: __scala_verified
  changed_when: __scala_install is defined

- name: Record the successful Scala test
  when: __scala_install is defined
  become: true
  host_files:
    files:
      - path: "{{ __scala_install.stamp }}"
        content: "{{ __scala_verified.stdout | default('') }}\n"
