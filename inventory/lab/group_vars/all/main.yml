---
cluster_name: lab
# This machine cannot resolve the hosts' names, so web UI links and client bundles must have addresses.
cluster_address: "{{ ansible_host | default(inventory_hostname) }}"

# The lab's container network and hosts. See roles/lab.
lab_name: lab
lab_subnet: 192.168.88.0/24
lab_distribution: debian-12
# All hosts mount this directory, which holds the event logs and the jobs' data.
lab_volumes: ["{{ ansible_ssh_private_key_file | dirname }}/shared:/srv/shared"]
spark_history_dir: /srv/shared/spark-history
spark_history_memory: 384m
