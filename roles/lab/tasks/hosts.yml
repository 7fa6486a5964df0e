---
- name: Create the lab and cache directories
  ansible.builtin.file:
    path: "{{ item.path }}"
    state: directory
    mode: "{{ item.mode }}"
  loop:
    - {path: "{{ lab_dir }}", mode: "0700"}
    - {path: "{{ cluster_cache_dir }}", mode: "0755"}
  loop_control:
    label: "{{ item.path }}"
  run_once: true
  vars:
    ansible_become: false

- name: Generate the lab's ssh key
  ansible.builtin.command:
    argv: [ssh-keygen, -q, -t, ed25519, -N, "", -C, "{{ _lab_key_comment }}", -f, "{{ lab_dir }}/id_ed25519"]
    creates: "{{ lab_dir }}/id_ed25519"
  run_once: true
  vars:
    ansible_become: false

- name: Read the lab's public key
  ansible.builtin.command:
    argv: [ssh-keygen, -y, -f, "{{ lab_dir }}/id_ed25519"]
  register: __lab_key
  run_once: true
  changed_when: false
  check_mode: false
  # In check mode, the key may not exist yet.
  failed_when: __lab_key.rc != 0 and not ansible_check_mode
  vars:
    ansible_become: false

- name: Create the lab network
  lab_network:
    name: "{{ _lab_network }}"
    lab: "{{ lab_name }}"
    subnet: "{{ lab_subnet }}"
  run_once: true

- name: Create the lab host
  lab_host:
    name: "{{ inventory_hostname }}"
    lab: "{{ lab_name }}"
    image: "{{ __lab_image.image }}"
    network: "{{ _lab_network }}"
    address: "{{ ansible_host }}"
    aliases: "{{ [inventory_hostname_short, inventory_hostname_short ~ '.' ~ lab_domain, inventory_hostname] | unique }}"
    volumes: "{{ ([_lab_cache_volume] if cluster_option.lab_mount_cache else []) + [_lab_apt_volume] + cluster_option.lab_volumes }}"
    memory: "{{ lab_memory }}"
    cpus: "{{ cluster_option.lab_cpus }}"
    user: "{{ lab_user }}"
    authorized_key: "{{ __lab_key.stdout.split()[:2] | join(' ') }} {{ _lab_key_comment }}"
    timeout: "{{ cluster_option.lab_boot_timeout_s }}"
  register: __lab_host

# The accounts of jobs do not exist yet. Other users of this machine cannot enter lab_dir.
- name: Create the jobs' data directory on the shared mount
  ansible.builtin.file:
    path: "{{ lab_dir }}/shared/data"
    state: directory
    mode: "1777"
  when: (lab_dir ~ '/shared') is directory
  run_once: true

- name: Write the host keys to known_hosts
  ansible.builtin.copy:
    dest: "{{ lab_dir }}/known_hosts"
    mode: "0600"
    content: |
      {% for host in ansible_play_hosts if hostvars[host].__lab_host.host_key %}
      {{ hostvars[host].ansible_host }},{{ host }} {{ hostvars[host].__lab_host.host_key }}
      {% endfor %}
  run_once: true
  vars:
    ansible_become: false
