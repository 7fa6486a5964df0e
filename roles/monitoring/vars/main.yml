---
_monitoring_examples: "{{ role_path }}/../../examples/monitoring"
_monitoring_name: "{{ cluster_name | regex_replace('[^A-Za-z0-9_.-]', '_') }}"
_monitoring_file: "{{ _monitoring_name }}.json"
_monitoring_secrets: >-
  {{ dict(cluster_masters | zip(cluster_masters | map('extract', hostvars, ['__monitoring_secrets', 'secrets']) | map('default', {}))) }}
_monitoring_selected: "{{ _monitoring_secrets | spark_ha.standalone.current_master }}"
# The host from which a secure cluster's credentials are read: the first master that is reachable and has the current secrets.
_monitoring_source: >-
  {{ _monitoring_selected.host
     or cluster_masters | map('extract', hostvars) | selectattr('__monitoring_deployed.stat.mode', 'defined')
     | map(attribute='inventory_hostname') | first | default(cluster_masters | select('in', ansible_play_hosts) | first)
     | default(inventory_hostname) }}
# The prefix keeps a cluster name such as ".." from selecting another directory.
_monitoring_secure_dir: "{{ monitoring_dir }}/secure-{{ _monitoring_name }}"
_monitoring_tls_jobs: "{{ ['spark-master', 'spark-worker'] if cluster_option.cluster_secure else [] }}"
# The directories of all secure clusters that share monitoring_dir. In check mode, this cluster's directory may not be up to date.
_monitoring_secure_dirs: >-
  {{ (__monitoring_found.files | map(attribute='path') | map('basename') | reject('eq', _monitoring_secure_dir | basename) | list
      + ([_monitoring_secure_dir | basename] if cluster_option.cluster_secure else [])) | sort }}
# Ansible evaluates a loop over the tokens even if it skips the task.
_monitoring_tokens: >-
  {{ _monitoring_secrets[_monitoring_source] | spark_ha.standalone.metrics_tokens(
       lookup('ansible.builtin.file', _monitoring_token_file) if _monitoring_token_file is exists else '',
       ansible_play_hosts | map('extract', hostvars, '__monitoring_revocations') | list)
     if cluster_option.cluster_secure else {} }}
_monitoring_token_file: "{{ (_monitoring_secure_dir ~ '/token') | realpath }}"
_monitoring_alertmanagers: >-
  {{ [{'targets': cluster_option.monitoring_alertmanagers}] if cluster_option.monitoring_alertmanagers else [] }}
_monitoring_peers: "{{ groups | spark_ha.standalone.cluster_peers(hostvars) }}"
# Apache's daemons serve these paths only with the properties that examples/monitoring/README.md lists.
_monitoring_paths:
  sparkd: {spark-master: /metrics, spark-worker: /metrics}
  apache: {spark-master: /metrics/master/prometheus/, spark-worker: /metrics/prometheus/}
# ZooKeeper is scraped only if it has a metrics provider.
_monitoring_zookeeper_port: "{{ cluster_option.zookeeper_properties['metricsProvider.httpPort'] | default(7000) | int }}"
_monitoring_zookeeper_hosts: >-
  {{ cluster_ensemble if cluster_option.zookeeper_properties['metricsProvider.className'] | default('') else [] }}
# Only the first host writes the targets, so it must read each host's node_exporter port from hostvars.
_monitoring_node_hosts: >-
  {%- set found = [] -%}
  {%- for host in _monitoring_peers | map(attribute='host') if hostvars[host].monitoring_node_exporter_port | default(0) | int > 0 -%}
  {%- set _ = found.append(host) -%}
  {%- endfor -%}
  {{ found }}
# This maps each job to its hosts and their metrics endpoints.
_monitoring_jobs:
  spark-master: ["{{ cluster_masters }}", "{{ cluster_masters | spark_ha.standalone.endpoints(hostvars, 'spark_master_webui_port') }}"]
  spark-worker: ["{{ cluster_workers }}", "{{ cluster_workers | spark_ha.standalone.endpoints(hostvars, 'spark_worker_webui_port') }}"]
  zookeeper:
    - "{{ _monitoring_zookeeper_hosts }}"
    - "{{ _monitoring_zookeeper_hosts | spark_ha.standalone.endpoints(hostvars, '', _monitoring_zookeeper_port | int) }}"
  node:
    - "{{ _monitoring_node_hosts }}"
    - "{{ _monitoring_node_hosts | spark_ha.standalone.endpoints(hostvars, 'monitoring_node_exporter_port', 0) }}"
_monitoring_targets: >-
  {%- set found = [] -%}
  {%- for job, scraped in _monitoring_jobs.items() -%}
  {%- set path = _monitoring_paths[spark_daemons][job] | default('/metrics') -%}
  {%- set labels = {'cluster': cluster_name, 'daemons': spark_daemons, 'job': job} -%}
  {%- set _ = found.extend(scraped[0] | spark_ha.standalone.scrape_targets(scraped[1], _monitoring_peers, path, labels)) -%}
  {%- endfor -%}
  {{ found }}
