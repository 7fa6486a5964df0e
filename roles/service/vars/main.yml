---
# Callers set these variables:
#   _service_spec       name (a service of the catalogue), timeout, files (deleted on removal), and optionally record and retain
#   _service_operation  one of OPERATIONS in plugins/plugin_utils/services/plan.py
#   _service_options    optional fields of Request in the same file
#   _service_refresh    whether the caller has changed files since survey.yml collected the state of the services

_service_unit: "{{ lookup('spark_ha.standalone.catalogue', 'probe', _service_spec.name) }}"
_service_endpoints: {zookeeper: "{{ cluster_zookeeper_endpoints }}", master: "{{ _service_masters }}"}
_service_masters: "{{ cluster_masters | spark_ha.standalone.endpoints(hostvars, 'spark_master_webui_port') }}"
_service_step: "{{ __service_plan.steps[_service_step_number] }}"
_service_request:
  batch_size: "{{ service_batch_size }}"
  recovery_mode: "{{ spark_recovery_mode }}"
  daemons: "{{ spark_daemons }}"
  accept_driver_loss: "{{ cluster_option.accept_driver_loss }}"
  control_hosts: "{{ (cluster_ensemble + cluster_masters) | unique }}"
  reboot: "{{ _service_reboot | default(false) }}"
_service_safety:
  host: "{{ inventory_hostname }}"
  members: "{{ __service_plan.members }}"
  zookeeper: "{{ __service_plan.zookeeper }}"
  timeout: "{{ cluster_option.service_check_timeout_s }}"
  accept_outage: "{{ cluster_option.service_accept_outage }}"
  accept_application_loss: "{{ cluster_option.accept_application_loss }}"
  accept_driver_loss: "{{ cluster_option.accept_driver_loss }}"
