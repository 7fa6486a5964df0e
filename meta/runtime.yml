---
requires_ansible: ">=2.19.0,<2.23.0"

# The former names of module_utils. Modules use plugin_routing, and plugins on the controller use import_redirection.
plugin_routing:
  module_utils:
    artifacts: {redirect: spark_ha.standalone.install.downloads.artifacts}
    backup_file: {redirect: spark_ha.standalone.backup.file}
    daemon_process: {redirect: spark_ha.standalone.services.daemon_process}
    drain_rules: {redirect: spark_ha.standalone.services.drain_rules}
    etc_hosts: {redirect: spark_ha.standalone.topology.etc_hosts}
    files_plan: {redirect: spark_ha.standalone.install.files_plan}
    installed_versions: {redirect: spark_ha.standalone.install.installed_versions}
    latchkeeper.fourletter: {redirect: spark_ha.standalone.probes.fourletter}
    latchkeeper.pages: {redirect: spark_ha.standalone.probes.pages}
    latchkeeper.proc: {redirect: spark_ha.standalone.probes.proc}
    marked_block: {redirect: spark_ha.standalone.topology.marked_block}
    migrate_rules: {redirect: spark_ha.standalone.services.migrate_rules}
    preflight_addresses: {redirect: spark_ha.standalone.preflight.addresses}
    preflight_applications: {redirect: spark_ha.standalone.preflight.applications}
    preflight_history: {redirect: spark_ha.standalone.preflight.history}
    preflight_lines: {redirect: spark_ha.standalone.preflight.lines}
    preflight_measured: {redirect: spark_ha.standalone.preflight.measured}
    preflight_model: {redirect: spark_ha.standalone.preflight.model}
    preflight_owned: {redirect: spark_ha.standalone.preflight.owned}
    preflight_paths: {redirect: spark_ha.standalone.preflight.paths}
    preflight_rules: {redirect: spark_ha.standalone.preflight.rules}
    preflight_settings: {redirect: spark_ha.standalone.preflight.settings}
    preflight_sources: {redirect: spark_ha.standalone.preflight.sources}
    preflight_values: {redirect: spark_ha.standalone.preflight.values}
    property_text: {redirect: spark_ha.standalone.install.settings.property_text}
    service_rules: {redirect: spark_ha.standalone.services.unit_rules}
    spark_layout: {redirect: spark_ha.standalone.install.downloads.spark_layout}
    sparkd.class_archive: {redirect: spark_ha.standalone.sparkd.shared.class_archive}
    sparkd.secret_keys: {redirect: spark_ha.standalone.sparkd.shared.secret_keys}
    sparkd_tree: {redirect: spark_ha.standalone.install.downloads.sparkd_tree}
    ssh_files: {redirect: spark_ha.standalone.topology.ssh_files}
    status_rules: {redirect: spark_ha.standalone.status.rules}
    status_text: {redirect: spark_ha.standalone.status.text}
    install.artifacts: {redirect: spark_ha.standalone.install.downloads.artifacts}
    install.bundle_writer: {redirect: spark_ha.standalone.install.downloads.bundle_writer}
    install.host_state: {redirect: spark_ha.standalone.install.software.host_state}
    install.java: {redirect: spark_ha.standalone.install.software.java}
    install.java_text: {redirect: spark_ha.standalone.install.settings.java_text}
    install.job_accounts: {redirect: spark_ha.standalone.install.access.job_accounts}
    install.key_values: {redirect: spark_ha.standalone.install.settings.key_values}
    install.platforms: {redirect: spark_ha.standalone.install.software.platforms}
    install.property_text: {redirect: spark_ha.standalone.install.settings.property_text}
    install.python_lock: {redirect: spark_ha.standalone.install.downloads.python_lock}
    install.python_packages: {redirect: spark_ha.standalone.install.software.python_packages}
    install.queues: {redirect: spark_ha.standalone.install.settings.queues}
    install.runtimes: {redirect: spark_ha.standalone.install.software.runtimes}
    install.scala: {redirect: spark_ha.standalone.install.software.scala}
    install.secret_keys: {redirect: spark_ha.standalone.install.settings.secret_keys}
    install.secure_accounts: {redirect: spark_ha.standalone.install.access.secure_accounts}
    install.spark_config: {redirect: spark_ha.standalone.install.settings.spark_config}
    install.spark_layout: {redirect: spark_ha.standalone.install.downloads.spark_layout}
    install.spark_secrets: {redirect: spark_ha.standalone.install.settings.spark_secrets}
    install.spark_security: {redirect: spark_ha.standalone.install.settings.spark_security}
    install.sparkd_tree: {redirect: spark_ha.standalone.install.downloads.sparkd_tree}
    install.survey: {redirect: spark_ha.standalone.install.software.survey}
    install.tools_layout: {redirect: spark_ha.standalone.install.downloads.tools_layout}
    install.user_changes: {redirect: spark_ha.standalone.install.access.user_changes}
    install.user_files: {redirect: spark_ha.standalone.install.access.user_files}
    install.user_registry: {redirect: spark_ha.standalone.install.access.user_registry}
    install.web_logins: {redirect: spark_ha.standalone.install.access.web_logins}
    install.wheels: {redirect: spark_ha.standalone.install.downloads.wheels}
    preflight.foreign_probe: {redirect: spark_ha.standalone.preflight.probes.foreign_probe}
    preflight.launcher_probe: {redirect: spark_ha.standalone.preflight.probes.launcher_probe}
    preflight.paths_probe: {redirect: spark_ha.standalone.preflight.probes.paths_probe}
    preflight.security_probe: {redirect: spark_ha.standalone.preflight.probes.security_probe}
    install.system_directories: {redirect: spark_ha.standalone.system_directories}
    text_table: {redirect: spark_ha.standalone.status.text_table}
    tools_layout: {redirect: spark_ha.standalone.install.downloads.tools_layout}
    version_users: {redirect: spark_ha.standalone.install.version_users}
    zookeeper_rules: {redirect: spark_ha.standalone.services.zookeeper_rules}
    drills.bounds: {redirect: spark_ha.standalone.drills.thresholds}
    drills.checks_end: {redirect: spark_ha.standalone.drills.checks.end}
    drills.checks_leader: {redirect: spark_ha.standalone.drills.checks.leader}
    drills.checks_load: {redirect: spark_ha.standalone.drills.checks.load}
    drills.checks_presence: {redirect: spark_ha.standalone.drills.checks.presence}
    drills.checks_submissions: {redirect: spark_ha.standalone.drills.checks.submissions}
    drills.checks_workers: {redirect: spark_ha.standalone.drills.checks.workers}
    drills.commands: {redirect: spark_ha.standalone.drills.host.commands}
    drills.driver_records: {redirect: spark_ha.standalone.drills.records.drivers}
    drills.facts: {redirect: spark_ha.standalone.drills.checks.evidence}
    drills.faults: {redirect: spark_ha.standalone.drills.host.faults}
    drills.formatting: {redirect: spark_ha.standalone.formatting}
    drills.history: {redirect: spark_ha.standalone.observations}
    drills.index_page: {redirect: spark_ha.standalone.drills.reports.index_page}
    drills.judge: {redirect: spark_ha.standalone.drills.checks.evaluation}
    drills.junit: {redirect: spark_ha.standalone.drills.reports.junit}
    drills.pages: {redirect: spark_ha.standalone.drills.reports.rendering}
    drills.picture: {redirect: spark_ha.standalone.drills.reports.timeline}
    drills.recording: {redirect: spark_ha.standalone.drills.records.recording}
    drills.records.observations: {redirect: spark_ha.standalone.observations}
    drills.reigns: {redirect: spark_ha.standalone.drills.records.leader_terms}
    drills.report: {redirect: spark_ha.standalone.drills.reports.document}
    drills.report_data: {redirect: spark_ha.standalone.drills.reports.data}
    drills.report_page: {redirect: spark_ha.standalone.drills.reports.page}
    drills.report_text: {redirect: spark_ha.standalone.drills.reports.text}
    drills.shells: {redirect: spark_ha.standalone.drills.records.shells}
    drills.soak_checks: {redirect: spark_ha.standalone.drills.soak.checks}
    drills.soak_schedule: {redirect: spark_ha.standalone.drills.soak.schedule}
    drills.step_calls: {redirect: spark_ha.standalone.drills.steps.calls}
    drills.step_records: {redirect: spark_ha.standalone.drills.records.steps}
    drills.steps_before: {redirect: spark_ha.standalone.drills.steps.before}
    drills.steps_drivers: {redirect: spark_ha.standalone.drills.steps.drivers}
    drills.steps_ensemble: {redirect: spark_ha.standalone.drills.steps.ensemble}
    drills.steps_leader: {redirect: spark_ha.standalone.drills.steps.leader}
    drills.steps_masters: {redirect: spark_ha.standalone.drills.steps.masters}
    drills.steps_recovery: {redirect: spark_ha.standalone.drills.steps.recovery}
    drills.steps_workers: {redirect: spark_ha.standalone.drills.steps.workers}
    drills.submissions: {redirect: spark_ha.standalone.drills.records.submissions}
    drills.summaries: {redirect: spark_ha.standalone.drills.reports.summaries}
    drills.transfer: {redirect: spark_ha.standalone.drills.host.transfer}
    drills.undoing: {redirect: spark_ha.standalone.drills.host.rollback}
    drills.undoing_files: {redirect: spark_ha.standalone.drills.host.rollback_files}
    drills.wait_conditions: {redirect: spark_ha.standalone.drills.steps.wait_conditions}
    drills.wait_steps: {redirect: spark_ha.standalone.drills.steps.waits}
    drills.words: {redirect: spark_ha.standalone.formatting}
    sparkd.config_files: {redirect: spark_ha.standalone.sparkd.config.files}
    sparkd.config_key: {redirect: spark_ha.standalone.sparkd.config.key}
    sparkd.config_keys: {redirect: spark_ha.standalone.sparkd.config.keys}
    sparkd.config_sources: {redirect: spark_ha.standalone.sparkd.config.sources}
    sparkd.config_spark_keys: {redirect: spark_ha.standalone.sparkd.config.spark_keys}
    sparkd.config_values: {redirect: spark_ha.standalone.sparkd.config.values}
    sparkd.quoted_words: {redirect: spark_ha.standalone.sparkd.config.quoting}
import_redirection:
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.bounds:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.thresholds
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks_end:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks.end
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks_leader:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks.leader
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks_load:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks.load
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks_presence:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks.presence
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks_submissions:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks.submissions
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks_workers:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks.workers
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.commands:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.commands
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.driver_records:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.drivers
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.facts:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks.evidence
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.faults:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.faults
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.formatting:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.formatting
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.history:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.observations
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.index_page:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports.index_page
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.judge:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks.evaluation
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.junit:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports.junit
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.pages:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports.rendering
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.picture:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports.timeline
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.recording:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.recording
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.observations:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.observations
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reigns:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.leader_terms
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.report:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports.document
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.report_data:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports.data
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.report_page:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports.page
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.report_text:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports.text
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.shells:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.shells
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.soak_checks:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.soak.checks
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.soak_schedule:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.soak.schedule
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.step_calls:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.calls
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.step_records:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.steps
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps_before:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.before
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps_drivers:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.drivers
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps_ensemble:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.ensemble
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps_leader:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.leader
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps_masters:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.masters
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps_recovery:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.recovery
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps_workers:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.workers
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.submissions:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.submissions
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.summaries:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports.summaries
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.transfer:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.transfer
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.undoing:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.rollback
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.undoing_files:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.rollback_files
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.wait_conditions:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.wait_conditions
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.wait_steps:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.waits
  ansible_collections.spark_ha.standalone.plugins.module_utils.drills.words:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.formatting
  ansible_collections.spark_ha.standalone.plugins.module_utils.artifacts:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts
  ansible_collections.spark_ha.standalone.plugins.module_utils.backup_file:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.backup.file
  ansible_collections.spark_ha.standalone.plugins.module_utils.daemon_process:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.services.daemon_process
  ansible_collections.spark_ha.standalone.plugins.module_utils.drain_rules:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.services.drain_rules
  ansible_collections.spark_ha.standalone.plugins.module_utils.etc_hosts:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.topology.etc_hosts
  ansible_collections.spark_ha.standalone.plugins.module_utils.files_plan:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.files_plan
  ansible_collections.spark_ha.standalone.plugins.module_utils.installed_versions:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.installed_versions
  ansible_collections.spark_ha.standalone.plugins.module_utils.marked_block:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.topology.marked_block
  ansible_collections.spark_ha.standalone.plugins.module_utils.migrate_rules:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.services.migrate_rules
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_addresses:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.addresses
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_applications:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.applications
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_history:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.history
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_lines:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.lines
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_measured:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.measured
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_model:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.model
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_owned:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.owned
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_paths:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.paths
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_rules:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.rules
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_settings:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.settings
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_sources:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.sources
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight_values:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.values
  ansible_collections.spark_ha.standalone.plugins.module_utils.property_text:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text
  ansible_collections.spark_ha.standalone.plugins.module_utils.service_rules:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules
  ansible_collections.spark_ha.standalone.plugins.module_utils.spark_layout:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.spark_layout
  ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd_tree:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.sparkd_tree
  ansible_collections.spark_ha.standalone.plugins.module_utils.ssh_files:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.topology.ssh_files
  ansible_collections.spark_ha.standalone.plugins.module_utils.status_rules:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.status.rules
  ansible_collections.spark_ha.standalone.plugins.module_utils.status_text:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.status.text
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.artifacts:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.bundle_writer:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.bundle_writer
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.host_state:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.host_state
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.java:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.java
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.java_text:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.job_accounts:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.job_accounts
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.key_values:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.key_values
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.platforms:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.platforms
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.property_text:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.python_lock:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.python_lock
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.python_packages:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.python_packages
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.queues:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.queues
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.runtimes:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.runtimes
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.scala:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.scala
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.secret_keys:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.secret_keys
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.secure_accounts:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.secure_accounts
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.spark_config:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.spark_config
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.spark_layout:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.spark_layout
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.spark_secrets:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.spark_secrets
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.spark_security:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.spark_security
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.sparkd_tree:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.sparkd_tree
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.survey:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.survey
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.tools_layout:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.tools_layout
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.user_changes:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.user_changes
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.user_files:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.user_files
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.user_registry:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.user_registry
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.web_logins:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.web_logins
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.wheels:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.wheels
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.foreign_probe:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes.foreign_probe
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.launcher_probe:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes.launcher_probe
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.paths_probe:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes.paths_probe
  ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.security_probe:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes.security_probe
  ansible_collections.spark_ha.standalone.plugins.module_utils.install.system_directories:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.system_directories
  ansible_collections.spark_ha.standalone.plugins.module_utils.text_table:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.status.text_table
  ansible_collections.spark_ha.standalone.plugins.module_utils.tools_layout:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.tools_layout
  ansible_collections.spark_ha.standalone.plugins.module_utils.version_users:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.install.version_users
  ansible_collections.spark_ha.standalone.plugins.module_utils.zookeeper_rules:
    redirect: ansible_collections.spark_ha.standalone.plugins.module_utils.services.zookeeper_rules
