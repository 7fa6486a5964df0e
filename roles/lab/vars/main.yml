---
# These package names are the same in Debian 12, Debian 13 and Ubuntu 24.04. netavark and aardvark-dns must be installed before podman
# first runs, because podman stores its network backend. podman depends on a container runtime, which is crun by default.
_lab_controller_packages:
  - podman
  - netavark
  - aardvark-dns
  - iptables
  - nftables
  - mmdebstrap
  - openssh-client
  - debian-archive-keyring
  - iproute2
# crun does not support cgroup v1. An existing runc is used, because the package runc conflicts with Docker's containerd.io.
_lab_needs_runc: "{{ _lab_cgroup_v2_file is not exists and _lab_runc_paths | select('exists') | list == [] }}"
_lab_cgroup_v2_file: /sys/fs/cgroup/cgroup.controllers
_lab_runc_paths: [/usr/local/sbin/runc, /usr/sbin/runc, /sbin/runc, /usr/local/bin/runc, /usr/bin/runc, /bin/runc]

_lab_cache_volume: "{{ cluster_cache_dir }}:{{ cluster_host_cache_dir }}:ro"
# Each container gets its own apt cache for each distribution. apt locks the cache directory, so containers cannot share it.
_lab_apt_volume: "{{ cluster_cache_dir }}/apt/{{ lab_distribution }}/{{ inventory_hostname }}:/var/cache/apt/archives"

_lab_key_comment: "spark-ha lab {{ lab_name }}"
_lab_network: "spark-ha-{{ lab_name }}"
_lab_other_way: >-
  Without root, `make demo SPARK=1` runs Spark through a failover on this machine.
  You can also deploy to real hosts without a lab: copy inventory/example and run `ansible-playbook -i inventory/yours site.yml`.
_lab_no_root: >-
  The lab needs root or sudo on this machine, because only root's podman containers get reachable addresses. If sudo needs a password,
  run make in a terminal, or pass -K to ansible-playbook.
  {{ _lab_other_way }}
_lab_bad_dir: >-
  lab_dir={{ lab_dir }} must end in .lab/{{ lab_name }}, because `down` removes it. Set lab_dir or ansible_ssh_private_key_file accordingly.
