---
_sparkd_archive: "{{ __sparkd_trees.trees[__sparkd_python.stdout | trim] }}"

# The values from the inventory or from a backup.
_sparkd_given:
  cluster: "{{ sparkd_cluster_secret }}"
  rest: "{{ cluster_rest_key or sparkd_rest_key }}"
  zookeeper: "{{ sparkd_zookeeper_secret }}"
  spark: "{{ spark_auth_secret }}"
  admin: "{{ spark_admin_password }}"
  registry: "{{ sparkd_user_registry }}"
  first_uid: "{{ cluster_option.spark_users_first_uid }}"
  revoked: "{{ __sparkd_backup.access.revoked | default('') }}"
  logins: "{{ __sparkd_backup.access.logins | default('') }}"
# A switch stops all daemons, and submitted code may have read the old secret.
_sparkd_rotates_gradually: "{{ groups.switching_security | default([]) | length == 0 and not __sparkd_secrets.replaces_open_secrets }}"
_sparkd_by_master: "{{ dict(__sparkd_master_names | zip(__sparkd_masters)) }}"
_sparkd_other_hosts: "{{ [] if __sparkd_host is skipped else ansible_play_hosts | reject('in', __sparkd_master_names) }}"
# The fields of the class Deployed in secret_history.py.
_sparkd_deployed:
  secrets: >-
    {{ _sparkd_by_master
       | combine(dict(_sparkd_other_hosts | zip(_sparkd_other_hosts | map('extract', hostvars, ['__sparkd_host', 'secrets'])))) }}
  versions: >-
    {{ dict(ansible_play_hosts
            | zip(ansible_play_hosts | map('extract', hostvars, ['__sparkd_versions', 'secrets', 'versions']) | map('default', ''))) }}
  unreachable: "{{ __sparkd_unreachable }}"
  imported: "{{ _sparkd_given.revoked }}"
# The state store location of the previous run. It is empty for a new cluster.
_sparkd_place: >-
  {{ (__sparkd_place.results | selectattr('content', 'defined') | map(attribute='content') | first | default('e30=')
      | b64decode | from_json).identity | default('') }}

_sparkd_secret_files: >-
  {{ (__sparkd_secrets | spark_ha.standalone.sparkd_secure_files(_sparkd_secure_host) if cluster_option.cluster_secure else
      __sparkd_secrets | spark_ha.standalone.sparkd_secret_files(
        spark_state_dir, sparkd_secrets_dir, spark_user, spark_group, cluster_is_master, cluster_is_worker)
      + [{'path': sparkd_secrets_dir ~ '/spark.secret', 'state': 'absent'}])
     + _sparkd_notification_files }}
# A master reads the file beside its cluster secret. A change of cluster_secure must leave no copy in the other directory.
_sparkd_notification_files:
  - path: "{{ sparkd_secrets_dir if cluster_option.cluster_secure else cluster_secure_secrets_dir }}/notification-urls"
    state: absent
  - >-
    {{ {'path': cluster_master_secrets_dir ~ '/notification-urls'}
       | combine(_sparkd_notification_file if cluster_is_master and cluster_option.spark_notification_urls else {'state': 'absent'}) }}
_sparkd_notification_file:
  secret_content: |
    {% for name, url in cluster_option.spark_notification_urls.items() %}
    {{ name }} {{ url | trim }}
    {% endfor %}
  group: "{{ cluster_master_group }}"
  mode: "0640"
_sparkd_secure_host:
  user: "{{ spark_user }}"
  group: "{{ spark_group }}"
  state_dir: "{{ spark_state_dir }}"
  secrets_dir: "{{ sparkd_secrets_dir }}"
  master_group: "{{ cluster_master_group }}"
  master_dir: "{{ cluster_secure_secrets_dir }}"
  viewer_token_file: "{{ cluster_viewer_token_file }}"
  is_master: "{{ cluster_is_master }}"
  is_worker: "{{ cluster_is_worker }}"
  is_former_master: "{{ [inventory_hostname] | spark_ha.standalone.former_masters(hostvars, cluster_masters) | length > 0 }}"
