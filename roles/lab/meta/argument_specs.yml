---
argument_specs:
  main:
    short_description: Create the lab hosts
    description: Builds the image, creates the network, the ssh key and the hosts, and waits for sshd. A second run changes nothing.
    options: &options
      lab_name:
        description: Name of the lab. It is used in the names of the lab's network and directory, and in the label of its containers.
        default: lab
      lab_subnet:
        description: IPv4 subnet of the lab. It must be unused on this machine and contain the ansible_host of every lab host.
        default: 192.168.88.0/24
      lab_domain:
        description: Domain of the hosts' fully qualified names.
        default: !unsafe "{{ lab_name }}.internal"
      lab_distribution:
        description: Operating system of a lab host. debian-11 has Python 3.9, so it needs python_archive.
        choices: [debian-11, debian-12, debian-13]
        default: debian-12
      lab_debian_mirror:
        description: Debian mirror from which the image is built. If empty, Debian's default mirror is used.
        default: ""
      lab_volumes:
        description: >-
          Additional bind mounts of a host, as source:target[:options]. Each source is an absolute path on this machine and is created if
          it is missing. A change recreates the host.
        type: list
        elements: str
      lab_mount_cache:
        description: >-
          Whether a host mounts the controller's download cache. If false, archives are uploaded as they are to real hosts. A change
          recreates the host.
        type: bool
        default: true
      lab_memory:
        description: Memory limit of a host, such as 2g. Empty means no limit.
        default: ""
      lab_cpus:
        description: CPU limit of a host, in cores. 0 means no limit.
        type: float
        default: 0
      lab_dir:
        description: Directory for the lab's ssh key and known_hosts. Defaults to the directory of ansible_ssh_private_key_file.
        type: path
        default: !unsafe "{{ ansible_ssh_private_key_file | default(cluster_output_dir ~ '/.lab/' ~ lab_name ~ '/id_ed25519') | dirname }}"
      lab_user:
        description: User in the image that logs in with the lab's ssh key and can use sudo.
        choices: [admin]
        default: !unsafe "{{ ansible_user | default('admin') }}"
      lab_boot_timeout_s:
        description: How long a host may take to boot, in seconds.
        type: int
        default: 90
      lab_no_limits_file:
        description: >-
          File of variables that turns off spark_job_limits. It is written if this machine cannot give the hosts the cgroup controllers
          for job limits, and removed otherwise. `make cluster` names a file in the inventory. If empty, preflight rejects such hosts.
        default: ""
      lab_purge:
        description: Also remove the images and the download cache when the lab is removed.
        type: bool
        default: false
  absent:
    short_description: Remove the lab hosts
    description: Removes the hosts, the network, the ssh key and known_hosts. Keeps the images and the cache unless lab_purge is set.
    options: *options
