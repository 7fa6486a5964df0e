---
# Runs support.yml on the controller, and unpacks its archive into support_folder.
- name: Choose the directory
  ansible.builtin.set_fact:
    support_folder: "{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}/support"

- name: Run support.yml
  ansible.builtin.import_tasks: ../tasks/site.yml  # A bare name would select the site.yml in the working directory.
  vars:
    site_playbook: playbooks/support.yml
    site_options: [-e, "support_file={{ support_folder }}.tar.gz"]

- name: Verify that the archive has every host, and that it has no output of the jobs or of the inventory's secret_settings
  ansible.builtin.shell:
    cmd: |
      set -ex
      rm -rf support
      python3 -m tarfile -e support.tar.gz .
      test ! -e support/missing-hosts.txt
      test -s support/status.json
      test -s support/hosts/{{ groups['spark_masters'] | first }}/journal/spark-master.service.log
      if grep -rl -e molecule-hidden- -e 'The job has run' support; then exit 1; fi
    chdir: "{{ support_folder | dirname }}"
  changed_when: false
