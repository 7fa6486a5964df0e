---
# The content of the configuration files is computed in plugins/plugin_utils/install/settings/spark_config.py.

# Checksums of the tested versions, by source.
_spark_checksums:
  pypi:
    "4.3.0": sha256:e8c517948eff7088a7aa07449aa8eafa4a15a8d50319de2525a6fd26622476c6
    "4.1.4": sha256:bcbd5e18690cf79d438e97210ad06fb8d451a251bb77becc2b0418868d2acd73
    "3.5.10": sha256:a1c89c22bd4ed5954441aa4bfc83227ba6a483a4b216785ee90d02e2a2b57017
    "3.5.9": sha256:ea27adc39ddac9413b8951e45aa748cbed6c785971b81386efc41938f6243d93
    "3.4.4": sha256:b831a99c1aeb058bc4a2498665de10006b899b2438ba15470cc88f577755ebf8
  archive: {}
  local: {}

_spark_version_dir: "{{ spark_install_root }}/spark-{{ spark_version }}"
# Only sparkd's workers can run applications that use additional Spark versions.
_spark_extra_versions: "{{ cluster_option.spark_extra_versions if spark_daemons == 'sparkd' else [] }}"
_spark_has_extra_versions: "{{ _spark_extra_versions | length > 0 and cluster_is_worker }}"
_spark_extra_source: "{{ 'archive' if spark_source == 'archive' else 'pypi' }}"

# A host keeps its environments and extra Pythons after they are removed from the inventory, until no application needs them.
_spark_has_packages: >-
  {{ (cluster_option.spark_python_packages + cluster_option.python_extra_versions) | length > 0
     or __preflight_host.facts.python_packages | default(false) }}
# The link cluster_python does not exist yet in check mode on a new host.
_spark_base_python: "{{ ansible_facts['spark_ha_python'] | default(spark_python) if spark_python == cluster_python else spark_python }}"

_spark_rest_endpoints: >-
  {{ cluster_masters | spark_ha.standalone.endpoints(hostvars, 'spark_rest_port', topology=cluster_topology)
     | spark_ha.standalone.in_order(cluster_layout, 'spark_masters') }}

# The files whose update is postponed during a switch between Apache's daemons and sparkd. An old daemon that restarted would otherwise
# read the new configuration. The role spark_master writes these files after it has stopped the old daemons.
_spark_deferred: >-
  {{ [spark_conf_dir ~ '/spark-env.sh', spark_conf_dir ~ '/spark-env-secrets.sh', spark_conf_dir ~ '/daemon-secrets.opts']
     if (__preflight_host.facts.daemons | default({})).values() | reject('eq', spark_daemons) | list else [] }}

# site.yml sets _spark_builds_in_background, and waits for the class data archives in a later play.
_spark_waits_for_archives: "{{ not _spark_builds_in_background | default(false) }}"
