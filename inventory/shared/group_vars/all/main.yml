---
cluster_name: shared
# This machine cannot resolve the hosts' names, so web UI links and client bundles must have addresses.
cluster_address: "{{ ansible_host | default(inventory_hostname) }}"

# A single master keeps its recovery directory on a shared file system. If its host is lost, a master on another host can take over the
# directory (see hosts.yml and moved.yml). The Spark user must have the same UID on all hosts, which is true for hosts built from one
# image. Only sparkd can run several masters on the directory at the same time.
spark_recovery_mode: FILESYSTEM
spark_recovery_shared: true
# Each daemon implementation has its own directory, because their formats are incompatible.
spark_recovery_directory: /srv/shared/recovery-{{ spark_daemons | default('sparkd') }}
# Workers connect to a moved master only after site.yml has restarted them with the new master list. sparkd considers their work lost
# after this timeout, so it is raised to Spark's default.
spark_worker_timeout_s: 60
spark_recovery_timeout_s: 15

# This lab has its own subnet, so that it can run at the same time as the other labs.
lab_name: shared
lab_subnet: 192.168.85.0/24
lab_distribution: debian-12
# A directory of this machine, mounted on each host, simulates the shared file system. It is deleted with the lab.
lab_volumes: ["{{ ansible_ssh_private_key_file | dirname }}/shared:/srv/shared"]
