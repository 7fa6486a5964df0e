---
# The cluster facts that are available without a status report.
_drill_cluster_facts:
  cluster: "{{ cluster_name }}"
  daemons: "{{ spark_daemons }}"
  spark: "{{ spark_version }}"
  lab: "{{ lab_name is defined }}"
  drill_dir: "{{ drill_dir }}"
# The drill request, from which drill_plan decides whether, where and how the drill runs.
_drill_wanted:
  drill: "{{ drill_name }}"
  about: "{{ _drill_cluster_facts }}"
  reports: "{{ drill_reports }}"
  confirm: "{{ drill_confirm }}"
  accept_driver_loss: "{{ cluster_option.accept_driver_loss }}"
  planned: "{{ cluster_option.drill_planned }}"
  many: "{{ cluster_option.drill_many }}"
  shells: "{{ cluster_option.drill_shells }}"
  executor_memory: "{{ drill_executor_memory }}"
  job_limits: "{{ cluster_option.spark_job_limits }}"
  settings: "{{ _drill_settings }}"
  addresses: "{{ _drill_addresses }}"
  shared: "{{ cluster_option.spark_recovery_shared or _drill_second_host | length > 0 }}"
  kept: "{{ _drill_load_of_before }}"
  runs: "{{ cluster_option.drill_runs }}"
  number: "{{ drill_run | default(1) | int }}"
  undo_after_s: "{{ cluster_option.drill_undo_after_s }}"
  minutes: "{{ cluster_option.drill_minutes }}"
  seed: "{{ cluster_option.drill_seed }}"
# Whether there is a plan to execute.
_drill_go: "{{ __drill_plan.go | default(false) and not ansible_check_mode }}"
# The failed task's name and error message, for use in a rescue block. If the task had a loop, the message comes from its last item.
_drill_failure: >-
  {{ ansible_failed_task.name ~ ': '
     ~ (ansible_failed_result.results | default([ansible_failed_result], true) | last).msg | default('failed', true)
     if ansible_failed_task is defined else 'a task that runs once for all hosts has failed' }}
_drill_seat_facts: "{{ hostvars[__drill_plan.plan.seat] }}"
# The reasons for aborting the drill, each prefixed with its host.
_drill_problems: >-
  {%- set found = [] -%}
  {%- for host in ansible_play_hosts_all -%}
  {%- set why = hostvars[host].__drill_aborted | default('') -%}
  {%- if why -%}{%- set _ = found.append(host ~ ': ' ~ why) -%}{%- endif -%}
  {%- endfor -%}
  {{ found }}
_drill_result: >-
  {{ __drill_judged.result | default(__drill_plan.result | default({'drill': drill_name, 'verdict': 'aborted', 'why': __drill_aborted})) }}
# The records of the executed steps.
_drill_notes: >-
  {{ (_drill_seat_facts.__drill_steps | default({})).results | default([]) | selectattr('note', 'defined') | map(attribute='note') | list }}

# The settings that all steps share.
_drill_setting:
  drill: "{{ drill_name }}"
  directory: "{{ drill_dir }}"
  lab_directory: "{{ _drill_lab_dir }}"
  undo_after_s: "{{ cluster_option.drill_undo_after_s }}"
  user: "{{ cluster_job_user }}"
  master_user: "{{ cluster_master_user }}"
_drill_lab_dir: /var/lib/spark-ha-drill-{{ lab_name | default('lab') }}
_drill_lab_become: "{{ lookup('ansible.builtin.env', 'USER') != 'root' }}"
# The last known leader and standbys. The sources, in order of preference: the result of the latest step, the targets of the soak test's
# current fault, and the drill's plan.
_drill_leads_now: >-
  {{ __drill_steps.who | default((__drill_aimed | default({})).who)
     | default({'leader': __drill_plan.plan.victim, 'standbys': __drill_plan.plan.standbys}) }}
# The step that the loop is currently running. Ansible evaluates delegate_to even for an empty loop, when drill_step_now is undefined, so
# a default is needed.
_drill_step_now: "{{ drill_step_now | default({}) }}"
_drill_step_host: >-
  {{ _drill_step_now.host | default('') | replace('@leader', _drill_leads_now.leader)
     | replace('@standby', _drill_leads_now.standbys | first | default('')) | replace('@seat', inventory_hostname) }}
_drill_step_place: >-
  {{ 'localhost' if _drill_step_now.where | default('') == 'lab'
     else _drill_step_host if _drill_step_now.do | default('') in ['fault', 'undo'] and _drill_step_host else inventory_hostname }}
_drill_step_become: "{{ _drill_lab_become if _drill_step_place == 'localhost' else true }}"
_drill_injected_a_fault: "{{ _drill_notes | selectattr('do', 'eq', 'fault') | selectattr('ok') | list | length > 0 }}"
# The hosts that a lab fault powered off or froze.
_drill_lab_hosts: >-
  {{ _drill_notes | selectattr('where', 'eq', 'lab') | map(attribute='host') | list if __drill_plan.go | default(false) else [] }}
# Whether this drill submitted drivers with work.py. If so, the cleanup runs _drill_end_drivers.
_drill_submitted_drivers: >-
  {{ _drill_notes | selectattr('do', 'eq', 'run') | map(attribute='name')
     | intersect(['queue', 'supervise', 'outage']) | length > 0 }}
_drill_end_drivers:
  do: run
  name: free
  what: kill the remaining drivers
  may_fail: true
  background: false
  master_argv: []
  timeout_s: 120
  argv:
    - /usr/bin/env
    - "{{ _drill_path }}"
    - python3
    - "{{ drill_dir }}/work.py"
    - free
    - --out={{ drill_dir }}/work.jsonl
    - --key={{ __drill_plan.plan.key }}
    - --cluster={{ drill_dir }}/cluster.json
    - --timeout-s=90
# The steps that ran site.yml with another inventory, including failed steps.
_drill_site_runs: "{{ _drill_notes | selectattr('do', 'eq', 'site') | list }}"
_drill_site_step: "{{ __drill_plan.plan.steps | selectattr('do', 'eq', 'site') | first }}"
# The PATH for the drill's scripts. It starts with the directory of cluster_python, a symlink to the Python interpreter that spark-ha uses.
_drill_path: PATH={{ cluster_python | dirname }}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# The cluster settings that the step builders use (Scene.settings).
_drill_settings:
  python: [/usr/bin/env, "{{ _drill_path }}", python3]
  units: {master: "{{ cluster_unit_master }}", worker: "{{ cluster_unit_worker }}", zookeeper: "{{ cluster_unit_zookeeper }}"}
  drill_dir: "{{ drill_dir }}"
  secure: "{{ cluster_option.cluster_secure }}"
  spark_home: "{{ spark_home }}"
  spark_version: "{{ spark_version }}"
  cluster_file: "{{ drill_dir }}/cluster.json"
  work_file: "{{ drill_dir }}/work.jsonl"
  ran_file: "{{ _drill_runs_file }}"
  recover_s: "{{ cluster_option.drill_recover_timeout_s | int }}"
  session_s: >-
    {{ (cluster_option.spark_session_timeout_ms if _drill_is_sparkd
        else cluster_option.zookeeper_session_timeout_max_ms) | int / 1000 }}
  zookeeper_sync_s: >-
    {{ cluster_option.zookeeper_sync_limit
       * (cluster_option.zookeeper_tick_time_ms | default(_drill_zookeeper_defaults.zookeeper_tick_time_ms) | int) / 1000 }}
  watchdog_s: >-
    {{ cluster_option.spark_master_watchdog_s | default(_drill_master_defaults.spark_master_watchdog_s) | int if _drill_is_sparkd else 0 }}
  worker_timeout_s: "{{ cluster_option.spark_worker_timeout_s }}"
  silence_timeout_s: "{{ [cluster_option.spark_silence_timeout_s, cluster_option.spark_worker_timeout_s] | select | min }}"
  ports:
    master_pages: >-
      {{ dict(cluster_masters | zip(cluster_masters
              | spark_ha.standalone.endpoints(hostvars, 'spark_master_webui_port')
              | map('regex_replace', '^.*:', ''))) }}
    zookeeper: "{{ cluster_zookeeper_endpoints | map('regex_replace', '^.*:', '') | unique | list }}"
    zookeeper_peer: "{{ cluster_option.zookeeper_peer_port }}"
    zookeeper_election: "{{ cluster_option.zookeeper_election_port }}"
  ssh_ports: "{{ _drill_ssh_ports }}"
  called: "{{ _drill_spark_addresses }}"
  recovery_directory: "{{ spark_recovery_directory }}"
  # The directories over which the drill leader_disk_full mounts a full file system. A recovery directory that several masters share is
  # excluded, because the mount would hide the shared state from this master.
  master_directories: >-
    {{ [spark_log_dir] + ([cluster_master_state_dir ~ '/sparkd'] if _drill_is_sparkd else [])
       + ([spark_recovery_directory] if spark_recovery_mode == 'FILESYSTEM' and cluster_masters | length == 1 else []) }}
  zookeeper_directories: "{{ [zookeeper_data_dir, zookeeper_data_log_dir or zookeeper_data_dir] | unique }}"
  moved_to: "{{ _drill_second_host }}"
  # The word count command includes the address of the host that runs it, and that host has not been chosen yet. The command is therefore
  # written to a script on that host later.
  wordcount: [/bin/sh, "{{ drill_dir }}/wordcount.sh"]
# The host to which filesystem_other_node moves the master. Empty unless both moved.yml and hosts.yml exist.
_drill_second_host: >-
  {{ cluster_workers | reject('in', cluster_masters) | first | default('')
     if cluster_masters | length == 1 and (inventory_dir ~ '/moved.yml') is file and (inventory_dir ~ '/hosts.yml') is file else '' }}
# The SSH ports that a network partition must leave open on each host.
# ansible_port may be a forwarded port that differs from the port on which sshd listens, so all candidates are listed.
_drill_ssh_ports: >-
  {%- set found = {} -%}
  {%- for host in _drill_addresses -%}
  {%- set of = hostvars[host] -%}
  {%- set ports = [22, of.ansible_port | default(22, true) | int, of.ssh_trust_port | default(22, true) | int] -%}
  {%- set _ = found.update({host: ports | unique | list}) -%}
  {%- endfor -%}
  {{ found }}
# Behind NAT, a host lacks the inventory's address. The status probe then has the address that the host's name resolves to.
_drill_addresses: >-
  {%- set found = {} -%}
  {%- for peer in groups | spark_ha.standalone.cluster_peers(hostvars) -%}
  {%- set network = hostvars[peer.host].__status_probe.probe.network | default({'addresses': [], 'names': {}}) -%}
  {%- set resolved = network.names[peer.address | lower].addresses | default([]) | reject('match', '127[.]') -%}
  {%- set _ = found.update({peer.host: ([peer.ip] + resolved) | select('in', network.addresses) | first | default(peer.ip)}) -%}
  {%- endfor -%}
  {{ found }}
# The addresses under which Spark lists workers and executors.
_drill_spark_addresses: "{{ groups | spark_ha.standalone.cluster_peers(hostvars) | items2dict(key_name='host', value_name='address') }}"
# The defaults of other roles, for variables that the inventory does not set.
_drill_zookeeper_defaults: "{{ lookup('ansible.builtin.file', role_path ~ '/../zookeeper/defaults/main.yml') | from_yaml }}"
_drill_master_defaults: "{{ lookup('ansible.builtin.file', role_path ~ '/../spark_master/defaults/main.yml') | from_yaml }}"

# The masters to poll. _drill_pages and _drill_servers list the web UIs and the managed ZooKeeper servers as name=host:port.
_drill_masters: "{{ (__drill_plan | default({})).plan.masters | default(cluster_masters, true) }}"
_drill_pages: >-
  {{ _drill_masters | zip(_drill_masters | spark_ha.standalone.endpoints(hostvars, 'spark_master_webui_port'))
     | map('join', '=') | list }}
_drill_servers: "{{ cluster_ensemble | zip(cluster_zookeeper_endpoints) | map('join', '=') | list }}"
_drill_submit: "{{ [spark_home ~ '/bin/spark-submit'] + _drill_options }}"
# The JVM options for all test applications. Several short-lived JVMs start at once, and these options reduce their CPU use.
_drill_java: -XX:TieredStopAtLevel=1 -XX:+UseSerialGC
_drill_options:
  - --driver-java-options
  - "{{ _drill_java }}"
  - --conf
  - spark.executor.extraJavaOptions={{ _drill_java }}
  - --driver-memory
  - "{{ drill_driver_memory }}"
  - --executor-memory
  - "{{ drill_executor_memory }}"
  - --executor-cores
  - "1"
  - --conf
  - spark.driver.host={{ cluster_address }}
  # Keep the number of executors fixed, even if spark_defaults enables dynamic allocation.
  - --conf
  - spark.dynamicAllocation.enabled=false
  # The test application queries its own web UI for its executors. Port 0 selects a free port, which avoids conflicts.
  - --conf
  - spark.ui.enabled=true
  - --conf
  - spark.ui.port=0
# The commands of the two test spark-shells. One gets the master URL from --master, and the other from the environment variable MASTER.
# Spark ignores MASTER if spark.master is set, so the second shell uses a properties file without that setting.
_drill_shell:
  option: "{{ _drill_shell_program + _drill_shell_arguments.option + [spark_home ~ '/bin/spark-shell', '--master', cluster_master_url] }}"
  environment: >-
    {{ _drill_shell_program + _drill_shell_arguments.environment
       + ['/usr/bin/env', 'MASTER=' ~ cluster_master_url, spark_home ~ '/bin/spark-shell',
          '--properties-file', drill_dir ~ '/no-master.conf'] }}
_drill_shell_program: [/usr/bin/env, "{{ _drill_path }}", python3, "{{ drill_dir }}/shell.py"]
_drill_shell_arguments:
  option:
    - --out={{ drill_dir }}/shell-option.jsonl
    - --log={{ drill_dir }}/shell-option.log
    - "{{ _drill_start_timeout }}"
    - "{{ _drill_answer_timeout }}"
    - --
  environment:
    - --out={{ drill_dir }}/shell-environment.jsonl
    - --log={{ drill_dir }}/shell-environment.log
    - "{{ _drill_start_timeout }}"
    - "{{ _drill_answer_timeout }}"
    - --
# The command for a word count that is slow enough for a fault to interrupt it.
_drill_wordcount: >-
  {{ _drill_shell_program
     + ['--program=wordcount', '--out=' ~ drill_dir ~ '/wordcount.jsonl', '--log=' ~ drill_dir ~ '/wordcount-shell.log',
        _drill_start_timeout, '--', spark_home ~ '/bin/spark-shell', '--master', cluster_master_url]
     + _drill_options + ['--total-executor-cores', '1'] }}
_drill_start_timeout: --start-timeout-s={{ cluster_option.drill_ready_timeout_s }}
# How long to wait for a spark-shell command. This exceeds every drill threshold, so the report can show how late a slow command was.
_drill_answer_timeout: --answer-timeout-s=180
# The commands that start the drill's helper processes as transient systemd units. RuntimeMaxSec stops a unit even if the drill is
# interrupted. Test applications that several drills share get a longer limit.
_drill_start_unit: [systemd-run, --collect, "--property=RuntimeMaxSec={{ cluster_option.drill_lifetime_s }}", --property=TimeoutStopSec=10]
_drill_start_load_unit: >-
  {{ ['systemd-run', '--collect', '--property=TimeoutStopSec=10',
      '--property=RuntimeMaxSec='
      ~ (cluster_option.drill_kept_lifetime_s if cluster_option.drill_keep_load else cluster_option.drill_lifetime_s)] }}
# On a secure cluster, this directory holds the observer and its credentials. It is the unit's RuntimeDirectory, so systemd removes it when
# the unit stops.
_drill_observer_dir: /run/spark-ha-drill-observer
_drill_zookeeper_tls: "{{ cluster_option.zookeeper_tls and cluster_ensemble | length > 0 }}"
# An observer with credentials starts as root. It cannot run from drill_dir, because cluster_job_user can replace the files there.
_drill_observer_is_private: "{{ cluster_option.cluster_secure or cluster_option.zookeeper_tls }}"
_drill_observer_files: >-
  {%- set files = [{'path': _drill_observer_dir, 'state': 'directory', 'mode': '0700'}] -%}
  {%- for name in ['observer.py', 'drill_pages.py'] -%}
  {%- set content = lookup('ansible.builtin.file', role_path ~ '/files/' ~ name) -%}
  {%- set _ = files.append({'path': _drill_observer_dir ~ '/' ~ name, 'content': content}) -%}
  {%- endfor -%}
  {%- for read in __drill_zookeeper_access.results if _drill_zookeeper_tls -%}
  {%- set _ = files.append({'path': _drill_observer_dir ~ '/' ~ read.item, 'secret_content': read.content | b64decode, 'mode': '0600'}) -%}
  {%- endfor -%}
  {{ files }}
_drill_observer: >-
  {{ ['--unit=spark-ha-drill-observer'] + (_drill_private_observer if _drill_observer_is_private else _drill_plain_observer)
     + _drill_observer_options }}
_drill_plain_observer: ["--uid={{ cluster_job_user }}", /usr/bin/env, "{{ _drill_path }}", python3, "{{ drill_dir }}/observer.py"]
_drill_private_observer: >-
  {{ ['--property=RuntimeDirectory=' ~ _drill_observer_dir | basename, '--property=RuntimeDirectoryMode=0700',
      '/usr/bin/env', _drill_path, 'python3', _drill_observer_dir ~ '/observer.py', '--user=' ~ cluster_job_user]
     + (['--web-access=' ~ cluster_access_dir] if cluster_option.cluster_secure else [])
     + (['--zookeeper-access=' ~ _drill_observer_dir] if _drill_zookeeper_tls else []) }}
_drill_observer_options:
  - --out={{ drill_dir }}/observer.jsonl
  - --interval-ms={{ cluster_option.drill_interval_ms }}
  - --seconds={{ cluster_option.drill_lifetime_s }}
# The recorder of driver states, which only a soak test uses.
_drill_states: >-
  {{ ['--unit=spark-ha-drill-states'] + _drill_as_spark
     + ['/usr/bin/env', _drill_path, 'python3',
        drill_dir ~ '/drill_states.py', '--out=' ~ drill_dir ~ '/states.jsonl',
        '--cluster=' ~ drill_dir ~ '/cluster.json', '--seconds=' ~ cluster_option.drill_lifetime_s] }}
_drill_targets: >-
  {{ (_drill_pages | map('regex_replace', '^', '--master=') | list) + (_drill_servers | map('regex_replace', '^', '--server=') | list)
     + (['--epochs'] if _drill_is_sparkd else []) }}
_drill_as_spark:
  - --uid={{ cluster_job_user }}
  - --property=WorkingDirectory={{ drill_dir }}
  # The shell opens the log file, as the Spark user. With StandardOutput=, systemd would open it as root. A Spark job could then replace
  # the log with a symlink and make root write to another file.
  - /bin/sh
  - -c
  - exec >>load.log 2>&1; exec "$@"
  - drill
# The systemd units of the test application and the spark-shells. They can keep running from one drill to the next.
_drill_load_units: >-
  {{ (['spark-ha-drill-load.service'] if 'jobs' in __drill_plan.plan.load else [])
     + (_drill_shells | map('regex_replace', '^', 'spark-ha-drill-shell-') | map('regex_replace', '$', '.service') | list) }}
_drill_load_parts: >-
  {{ (['jobs'] if 'jobs' in __drill_plan.plan.load else []) + (_drill_shells | map('regex_replace', '^', 'shell-') | list) }}
_drill_ready_when: "{{ _drill_load_parts + (['submissions'] if 'submissions' in __drill_plan.plan.load else []) }}"
# A description of the test applications that this drill needs. The previous drill's applications are reused only if they match it.
_drill_load_now:
  seat: "{{ __drill_plan.plan.seat }}"
  units: "{{ _drill_load_units }}"
  cores: "{{ __drill_plan.plan.load_cores }}"
  executors: "{{ (__drill_plan.plan.load_cores if 'jobs' in __drill_plan.plan.load else 0) + (_drill_shells | length) }}"
  memory: "{{ drill_executor_memory }}"
# The cluster's health error after the last drill, or an empty string.
_drill_unhealthy: "{{ '' if __status_report.report.healthy else __status_report.report.verdict }}"
# Whether the latest poll shows the leader and standbys that the drill was planned for, and all ZooKeeper servers are serving.
_drill_still_as_planned: >-
  {{ __drill_steady.leader == __drill_plan.plan.victim and __drill_steady.standbys | sort == __drill_plan.plan.standbys | sort
     and none not in __drill_steady.servers.values() }}
_drill_load_of_before: "{{ __drill_kept | default({}) }}"
_drill_load_kept: "{{ _drill_load_of_before | length > 0 and _drill_load_of_before == _drill_load_now }}"
# Check each output line, because systemctl is-active exits with 0 if any one unit is active.
_drill_load_runs: "{{ __drill_load_active.stdout_lines | default([]) | unique == ['active'] }}"
_drill_load_goes_on: >-
  {{ _drill_load_kept and _drill_load_runs and ('jobs' not in __drill_plan.plan.load or __drill_load_goes_on.reached) }}
# The test applications to leave running for the next drill, or {} to stop them. They are stopped after an aborted drill, because they may
# have caused the abort. They are also stopped after a drill that killed executors. The replacement executors run on other workers, so the
# worker that the next drill targets might have none.
_drill_load_to_keep: >-
  {{ _drill_load_now if cluster_option.drill_keep_load and __drill_plan.plan.load | length > 0
                        and __drill_plan.plan.expect.lost_on | length == 0 and _drill_problems | length == 0 else {} }}
_drill_is_sparkd: "{{ spark_daemons == 'sparkd' }}"
# The names of the drill's spark-shells. The list is empty if the playbook only polls the masters and runs no test applications.
_drill_shells: "{{ (__drill_plan | default({})).plan.shells | default([]) }}"
_drill_shell_files: "{{ _drill_shells | product(['jsonl', 'log']) | map('join', '.') | map('regex_replace', '^', 'shell-') | list }}"
_drill_load_files: "{{ ['load.jsonl', 'load.log'] + _drill_shell_files }}"
# The files in which a drill records its polls, submissions and command output. They are on the host that polls the cluster. The files of
# the test application and the spark-shells are listed separately, in _drill_load_files.
_drill_recorded_names: >-
  {{ ['observer.jsonl', 'newcomer.jsonl', 'submissions.jsonl', 'new-submission.jsonl', 'drivers.json', 'work.jsonl', 'wordcount-shell.log']
     + ((__drill_plan | default({})).plan.steps | default([]) | selectattr('do', 'eq', 'run') | map(attribute='name')
        | product(['log', 'jsonl']) | map('join', '.') | list)
     + (['states.jsonl'] if drill_name == 'soak' else []) }}
_drill_recorded: >-
  {{ _drill_recorded_names | map('regex_replace', '^', drill_dir ~ '/') | spark_ha.standalone.file_entries(state='absent') }}
# Each test driver logs its start and end to a file in this directory on its worker.
_drill_runs_directory: "{{ spark_state_dir }}/drill"
_drill_runs_file: "{{ _drill_runs_directory }}/ran.jsonl"
_drill_seat_files: "{{ _drill_recorded_names + _drill_load_files }}"
_drill_collect_here: >-
  {{ (dict(_drill_seat_files | zip(_drill_seat_files | map('regex_replace', '^', drill_dir ~ '/')))
      if inventory_hostname == __drill_plan.plan.seat else {})
     | combine({'ran-' ~ inventory_hostname ~ '.jsonl': _drill_runs_file} if cluster_is_worker else {}) }}
_drill_units_here: >-
  {{ ([cluster_unit_master] + ([cluster_unit_latchkeeper] if not _drill_is_sparkd else []) if cluster_is_master else [])
     + ([cluster_unit_worker] if cluster_is_worker else []) + ([cluster_unit_zookeeper] if cluster_is_zookeeper else []) }}
# With KillMode=mixed, systemd sends SIGTERM only to submitter.py and not to its children, so pending submissions can complete.
_drill_submitter: >-
  {{ ['--unit=spark-ha-drill-submitter', '--property=KillMode=mixed', '--property=TimeoutStopSec=' ~ (200 if _drill_is_sparkd else 300)]
     + _drill_as_spark + _drill_submitter_program }}
_drill_submitter_program:
  - /usr/bin/env
  - "{{ _drill_path }}"
  - python3
  - "{{ drill_dir }}/submitter.py"
  - --cluster={{ drill_dir }}/cluster.json
  - --work-s={{ cluster_option.drill_submit_work_s }}
  - --interval-s={{ cluster_option.drill_submit_interval_s }}
  # In a soak test on sparkd, every fifth driver is supervised. Only sparkd reports the restart counts needed to verify such drivers.
  - --supervise-every={{ 5 if drill_name == 'soak' and _drill_is_sparkd else 0 }}
  - --out={{ drill_dir }}/submissions.jsonl
  - --new-out={{ drill_dir }}/new-submission.jsonl
  - --key={{ __drill_plan.plan.key }}
_drill_load: >-
  {{ ['--unit=spark-ha-drill-load'] + _drill_as_spark + _drill_submit
     + ['--total-executor-cores', __drill_plan.plan.load_cores | string, drill_dir ~ '/load.py', '--out=' ~ drill_dir ~ '/load.jsonl',
        '--executors=' ~ __drill_plan.plan.load_cores] }}
_drill_new_application:
  - --total-executor-cores
  - "1"
  # Disable this application's web UI. The drill does not use it, and it would consume a quarter of the application's CPU time.
  - --conf
  - spark.ui.enabled=false
  - "{{ drill_dir }}/load.py"
  - --name=drill-newcomer
  - --out={{ drill_dir }}/newcomer.jsonl
  - --jobs=1
  - --pause-ms=0
# Repeatedly saves the driver list until all drivers have ended. Drivers that predate the drill ($3 onwards) are ignored. The file is
# replaced atomically, so it is complete even after a timeout.
_drill_until_ended: >-
  sparkd=$1; list=$2; shift 2;
  until "$sparkd" list drivers --json >"$list.new" && mv "$list.new" "$list"
  && {{ _drill_path }} python3 -c 'import json, sys; sys.exit(any(row["state"]
  not in ("FINISHED", "KILLED", "FAILED", "ERROR") and row["id"] not in sys.argv[2:] for row in json.load(open(sys.argv[1]))))'
  "$list" "$@"; do sleep 0.5; done
# The cluster description that the submitting scripts (submitter.py and work.py) read. With the Apache daemons, the scripts submit through
# REST if the REST API is enabled and a key is configured. Otherwise they use spark-submit.
_drill_cluster:
  daemons: "{{ spark_daemons }}"
  page: "{{ _drill_pages }}"
  rest: >-
    {{ _drill_masters | zip(_drill_masters | spark_ha.standalone.endpoints(hostvars, 'spark_rest_port'))
       | map('join', '=') | list }}
  rpc: >-
    {{ _drill_masters | zip(_drill_masters | spark_ha.standalone.endpoints(hostvars, 'spark_master_port'))
       | map('join', '=') | list }}
  via: "{{ 'rest' if cluster_option.spark_rest_enabled | default(false) and cluster_rest_key else 'rpc' }}"
  token_file: "{{ cluster_job_token_file if _drill_is_sparkd else drill_dir ~ '/rest.key' if cluster_rest_key else '' }}"
  ca_file: "{{ cluster_web_ca if cluster_option.cluster_secure else '' }}"
  run: "{{ drill_dir }}/run.sh"
  ran: "{{ _drill_runs_file }}"
  memory: "{{ drill_submit_memory }}"
  sparkd_lib: "{{ sparkd_home }}/lib"
  spark_home: "{{ spark_home }}"

# The files that the drill installs on or removes from this host.
_drill_files_here: >-
  {{ (_drill_programs + _drill_recorded + _drill_cluster_files if inventory_hostname == __drill_plan.plan.seat else [])
     + (_drill_worker_files if cluster_is_worker else []) }}
_drill_directory: {path: "{{ drill_dir }}", state: directory, owner: "{{ cluster_job_user }}", group: "{{ cluster_job_group }}"}
_drill_worker_files:
  - "{{ _drill_directory }}"
  - {path: "{{ drill_dir }}/run.sh", content: "{{ lookup('ansible.builtin.file', role_path ~ '/files/run.sh') }}\n"}
  - "{{ dict(_drill_directory, path=_drill_runs_directory) }}"
  - {path: "{{ _drill_runs_file }}", state: absent}
_drill_programs: >-
  {%- set files = [_drill_directory] -%}
  {%- for path in lookup('ansible.builtin.fileglob', role_path ~ '/files/*.py', wantlist=true) | sort -%}
  {%- set _ = files.append({'path': drill_dir ~ '/' ~ (path | basename), 'content': lookup('ansible.builtin.file', path) ~ '\n'}) -%}
  {%- endfor -%}
  {{ files }}
_drill_cluster_files: >-
  {{ [{'path': drill_dir ~ '/cluster.json', 'content': _drill_cluster | to_nice_json},
      {'path': drill_dir ~ '/wordcount.sh', 'content': 'exec ' ~ (_drill_wordcount | map('quote') | join(' '))}]
     + ([{'path': drill_dir ~ '/rest.key', 'secret_content': cluster_rest_key, 'owner': cluster_job_user, 'mode': '0600'}]
        if cluster_rest_key and not _drill_is_sparkd else []) }}
