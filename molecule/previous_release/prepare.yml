---
- name: Prepare the hosts for the users' jobs
  ansible.builtin.import_playbook: ../users/hosts.yml

- name: Deploy the previous release
  hosts: localhost
  gather_facts: false
  vars:
    release: "{{ lookup('ansible.builtin.env', 'PREVIOUS_RELEASE') or undef('Set PREVIOUS_RELEASE to a commit, or use make molecule.') }}"
  tasks:
    - name: Check out the release, and install its dependencies
      ansible.builtin.shell:
        cmd: |
          set -eu
          commit=$(git rev-parse --verify "$RELEASE^{commit}") || { echo "PREVIOUS_RELEASE=$RELEASE is not a commit."; exit 1; }
          rm -rf "$CHECKOUT"
          git clone --quiet --shared --no-checkout . "$CHECKOUT"
          git -C "$CHECKOUT" checkout --quiet "$commit"
          "$CHECKOUT/scripts/bootstrap"
        chdir: "{{ playbook_dir }}/../.."
      environment: {RELEASE: "{{ release }}", CHECKOUT: "{{ previous_checkout }}"}
      changed_when: true

    - name: Run the release's site.yml
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars: &previous {site_checkout: "{{ previous_checkout }}"}

- name: Write a client bundle with the previous release
  ansible.builtin.import_playbook: ../users/bundle.yml
  vars: *previous

- name: Start work on the previous release
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Create finished, running and queued drivers, and record them
      ansible.builtin.include_tasks: ../users/tasks/step.yml
      loop: [queues, start, before_upgrade, record_processes]

- name: Create a backup with the previous release
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Run the release's backup.yml
      ansible.builtin.include_tasks: ../shared/tasks/site.yml
      vars:
        site_checkout: "{{ previous_checkout }}"
        site_playbook: playbooks/backup.yml
        site_options: [-e, "{{ {'backup_file': previous_backup} | to_json }}"]
