---
cluster_name: molecule

# The name, subnet and hosts differ from those of `make lab`, so that a running lab is not affected.
lab_name: molecule
lab_subnet: 192.168.89.0/24
lab_distribution: debian-12

ansible_user: admin
# localhost, which has no inventory_dir, reads these lines too.
ansible_ssh_private_key_file: "{{ inventory_dir | default('') }}/../../../.lab/{{ lab_name }}/id_ed25519"
ansible_ssh_common_args: -o UserKnownHostsFile={{ inventory_dir | default('') }}/../../../.lab/{{ lab_name }}/known_hosts

# The sizes are small because three hosts share one machine.
spark_daemon_memory: 384m
spark_worker_cores: 4
spark_worker_memory: 3g
zookeeper_heap: 128m
# These JVMs run for only minutes, so they skip the optimizing compiler, bytecode verification and full collections during class loading.
zookeeper_java_opts: &quick -XX:TieredStopAtLevel=1 -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote -XX:MetaspaceSize=256m
spark_environment:
  SPARK_MASTER_OPTS: *quick
  SPARK_WORKER_OPTS: *quick
  SPARK_SHUFFLE_OPTS: *quick
  SPARK_LAUNCHER_OPTS: *quick
spark_defaults: "{{ quick_applications | combine(secret_settings if secure else {}, allocation | default({})) }}"
quick_applications:
  spark.driver.extraJavaOptions: *quick
  spark.executor.extraJavaOptions: *quick
# files/security/leaks.py searches for every value that starts with "molecule-hidden-".
secret_settings:
  spark.hadoop.fs.azure.account.key.lake.dfs.core.windows.net: molecule-hidden-azure
  spark.myapp.database: postgresql://etl:molecule-hidden-url@db.example/sales
  spark.myapp.apiKey: molecule-hidden-api

# Timings depend on this machine's load, so drills do not evaluate them and the timeouts are long.
drill_judge_times: false
drill_ready_timeout_s: 600
drill_recover_timeout_s: 600
drill_newcomer_timeout_s: 600
drill_undo_after_s: 1200
drill_lifetime_s: 2400
# On a busy machine, a drill makes more than 200 submissions, and each must still be in the leader's list.
spark_daemon_properties:
  spark.deploy.retainedDrivers: 2000

# The services that must run on each host.
services: >-
  {{ (['zookeeper'] if 'zookeeper' in group_names else []) + (['spark-master'] if 'spark_masters' in group_names else [])
     + (['spark-worker'] if 'spark_workers' in group_names else []) }}

# A play that has not loaded the role cluster lacks the default of cluster_secure.
secure: "{{ cluster_secure | default(true) | bool }}"

# The hosts that run submitted code, and the hosts that must reject their ssh keys.
job_hosts: "{{ groups.get('spark_workers', []) + groups.get('spark_connect', []) }}"
protected_hosts: "{{ groups['all'] | difference(job_hosts) if secure | bool and not spark_separate_users | default(false) | bool else [] }}"

# A shortened scenario skips the checks that another step or scenario also covers.
brief: "{{ lookup('ansible.builtin.env', 'MOLECULE_DRILLS') | length > 0 }}"

# A container shares the kernel's boot id, and it restarts when its systemd exits.
reboot_command: /usr/bin/systemctl reboot --force
reboot_boot_time_command: stat -c %Z /proc/1
