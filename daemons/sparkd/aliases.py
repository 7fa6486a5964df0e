"""Keep the module paths and names of earlier releases importable.

Nothing in this project uses the former names. The tables are applied by an import hook, so an alias costs nothing until it is imported.
All paths are relative to this package, which Ansible also imports as part of the collection.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

#: Former module path -> current module path.
MODULES = {
    "class_archive": "shared.class_archive",
    "client.packing": "client.projects.packing",
    "client_access": "client.access",
    "clock": "util.clock",
    "config_files": "config.files",
    "config_key": "config.key",
    "config_keys": "config.keys",
    "config_logs": "config.logs",
    "config_resources": "config.resources",
    "config_shuffle": "config.shuffle",
    "config_sources": "config.sources",
    "config_spark_keys": "config.spark_keys",
    "config_values": "config.values",
    "coordination.aside": "coordination.quarantine",
    "coordination.boottime": "util.clock",
    "coordination.bridge": "coordination.zookeeper.client",
    "coordination.brief": "coordination.zookeeper.minimal_client",
    "coordination.directory": "coordination.filesystem.directory",
    "coordination.founding": "coordination.zookeeper.bootstrap",
    "coordination.history": "coordination.zookeeper.ensemble_probe",
    "coordination.impatient": "coordination.zookeeper.kazoo_patches",
    "coordination.journal": "coordination.filesystem.journal",
    "coordination.kazoo_client": "coordination.zookeeper.kazoo_patches",
    "coordination.latchrecord": "coordination.zookeeper.latch_record",
    "coordination.layout": "coordination.zookeeper.layout",
    "coordination.minimal_client": "coordination.zookeeper.minimal_client",
    "coordination.silence": "coordination.zookeeper.takeover",
    "coordination.snapshot": "coordination.zookeeper.snapshot",
    "coordination.snapshot_files": "coordination.zookeeper.snapshot_files",
    "coordination.store": "coordination.batch",
    "coordination.visit": "coordination.zookeeper.short_session",
    "coordination.zookeeper_setup": "coordination.zookeeper.setup",
    "coordination.zookeeper_store": "coordination.zookeeper.store",
    "core.book": "core.state",
    "core.claims": "core.scheduling.reservations",
    "core.copies": "core.stale_restore",
    "core.explain_sharing": "core.explain.sharing",
    "core.lending": "core.scheduling.reserving",
    "core.pages": "core.explain.reasons",
    "core.trust": "core.backoff",
    "core.waiting": "core.explain.waiting",
    "driver_properties": "config.driver_properties",
    "fence_process": "master.fence_process",
    "http.answers": "http.responses",
    "http.faces": "http.interfaces",
    "http.ui_format": "http.ui.formatting",
    "http.ui_guard": "http.ui.guard",
    "http.ui_head": "http.ui.header",
    "http.ui_pages": "http.ui.rendering",
    "http.ui_views": "http.ui.views",
    "http.ui_worker": "http.ui.worker_pages",
    "inheritance": "config.child_env",
    "master_figures": "master.metrics",
    "metrics_conf": "config.metrics",
    "metrics_sinks": "http.monitoring.metrics_push",
    "pipeline": "master.pipeline",
    "processes.cleanup": "processes.disk.retention",
    "processes.ends": "processes.restart_policy",
    "processes.fetch_bounds": "processes.launching.fetch_limits",
    "processes.held": "processes.active_process",
    "processes.keeping": "processes.runs",
    "processes.living_shims": "processes.orphan_scan",
    "processes.maintenance": "processes.drain_file",
    "processes.spare": "processes.prefork",
    "processes.upkeep": "processes.control_repair",
    "proxy": "client.proxy",
    "quoted_words": "config.quoting",
    "refusals": "errors",
    "run_master": "master.run",
    "secret_keys": "shared.secret_keys",
    "spark": "spark_peers",
    "spark.apache_masters": "spark_peers.apache_masters",
    "spark.applications": "spark_peers.applications",
    "spark.clients": "spark_peers.clients",
    "spark.descriptions": "spark_peers.descriptions",
    "spark.driver_link": "spark_peers.driver_link",
    "spark.driver_page": "spark_peers.driver_page",
    "spark.find_line": "spark_peers.detect_version",
    "spark.gateway": "spark_peers.gateway",
    "spark.kept": "spark_peers.pending",
    "spark.pending": "spark_peers.pending",
    "spark.port": "spark_peers.interface",
    "spark.worker_orders": "spark_peers.worker_commands",
    "spark.workers": "spark_peers.workers",
    "standby": "master.standby",
    "submit_defaults": "client.submit_defaults",
    "systemd": "util.systemd",
    "tasks": "util.tasks",
    "term": "master.term",
    "up_child": "localcluster.process",
    "up_shape": "localcluster.spec",
    "up_zookeeper": "localcluster.zookeeper",
    "versions": "util.change_counter",
    "warden": "master.fence_process",
    "worker_links": "rpc.master_links",
    "worker_view": "worker.daemon",
}
#: Subpackage -> the modules that moved there from the parent package, and kept their names.
_GROUPED = {
    "core.scheduling": "admission deadlock ledger preemption queue_scheduling queues reservations reserving scheduler victims",
    "http.security": "access auth users sessions revocations rejection_log",
    "http.monitoring": "metrics metrics_push sinks dropwizard disks ensemble health",
    "http.proxy": "reverse_proxy upstream isolation",
    "processes.disk": "job_dirs scratch shuffle_files",
    "processes.launching": "executor launch java event_log security homes fetch fetch_limits hadoop",
}
MODULES |= {f"{package.partition('.')[0]}.{name}": f"{package}.{name}" for package, names in _GROUPED.items() for name in names.split()}

#: Some former modules are now packages with the same name. This maps each such package to the module that holds the former contents.
PACKAGES = {
    "client": "client.rest",
    "commands.submit": "commands.submit.command",
    "config": "config.loader",
    "coordination.filesystem": "coordination.filesystem.engine",
    "coordination.zookeeper": "coordination.zookeeper.engine",
    "core.explain": "core.explain.reasons",
    "http.ui": "http.ui.master_pages",
    "master": "master.daemon",
    "worker": "worker.daemon",
}

_SCHEDULING_PASS = {"schedule": "core.scheduling.queue_scheduling:schedule", "runnable": "core.scheduling.queue_scheduling:runnable"}
#: Current module path -> {former name: current name}. A name that moved to another module is written "module:name".
NAMES: dict[str, dict[str, str]] = {
    "client.access": {"who_reads": "read_access_hint", "who_knows_masters": "master_address_hint"},
    "client.projects.packing": {"project_files": "client.projects.files:project_files"},
    "client.proxy": {"Passed": "UpstreamResponse"},
    "commands.common": {"Usage": "UsageError", "say": "print_stderr", "client_of": "create_client"},
    "commands.demo": {"Teller": "StepPrinter"},
    "commands.drain": {"look": "query_worker", "what_runs": "worker_status", "leaves": "decommission_enabled", "told": "format_status"},
    "commands.epoch": {"Found": "StoredEpoch"},
    "commands.up": {"Events": "EventPrinter"},
    "config.files": {"SAID_LINES": "OUTPUT_LINES", "SAID_CHARACTERS": "OUTPUT_LINE_LENGTH"},
    "config.loader": {"Found": "ParsedConfig"},
    "config.queues": {"with_queues": "config.loader:with_queues"},
    "config.sources": {"Found": "ParsedConfig", "Mistake": "InvalidValue", "judge": "validate_layers"},
    "config.values": {"Whole": "IntegerRange"},
    "coordination.backup": {"NUMBER_MOST": "MAX_EPOCH_NUMBER", "PER_SECOND": "EPOCH_GROWTH_PER_S", "living": "active_ids"},
    "coordination.backup_io": {
        "Refused": "RestoreRejected",
        "refuse": "check_overwritable",
        "PATIENCE_S": "CONNECT_TIMEOUT_S",
        "AGAIN": "MAX_READ_PASSES",
    },
    "coordination.batch": {"Known": "RecordIndex"},
    "coordination.epoch": {"ClusterMark": "ClusterIdRecord", "new_mark": "new_cluster_record"},
    "coordination.files": {"Worker": "IoThread"},
    "coordination.inspect": {"PATIENCE_S": "CONNECT_TIMEOUT_S"},
    "coordination.lease": {"Patience": "RenewalTimeout", "PATIENCE_SHARE": "MIN_TIMEOUT_SHARE", "MOST_SHARE": "MAX_TIMEOUT_SHARE"},
    "coordination.waiting": {"happened": "wait_until_set"},
    "coordination.zookeeper.bootstrap": {
        "Founder": "Bootstrapper",
        "PATIENCE_S": "REJOIN_TIMEOUT_S",
        "LOOK_S": "POLL_S",
        "lacks": "needs_bootstrap",
        "doubted": "adjust_stale_records",
    },
    "coordination.zookeeper.engine": {"KNOCK_S": "PROBE_TIMEOUT_S"},
    "coordination.zookeeper.ensemble_probe": {"judge": "check_agreement", "ANSWER_S": "RESPONSE_TIMEOUT_S"},
    "coordination.zookeeper.kazoo_patches": {"LEAST_WAIT_S": "MIN_CONNECT_TIMEOUT_S"},
    "coordination.zookeeper.layout": {"Place": "StoreLocation", "in_line": "election_order", "APACHES": "APACHE_NODES"},
    "coordination.zookeeper.setup": {"Ground": "ClaimState", "ground": "read_claim_state", "make": "ensure_node"},
    "coordination.zookeeper.short_session": {"visit": "run_in_session"},
    "coordination.zookeeper.snapshot": {
        "Place": "RecordKey",
        "FoundingStep": "BootstrapStep",
        "founding_step": "bootstrap_step",
        "vacant": "is_empty",
        "rivals": "has_other_cluster",
    },
    "coordination.zookeeper.store": {"Ahead": "PrefetchCache", "TransactionStore": "coordination.zookeeper.engine:ZookeeperEngine"},
    "coordination.zookeeper.takeover": {"Silence": "LeaseTracker"},
    "core.applications": {
        "settle_line": "set_spark_version",
        **_SCHEDULING_PASS,
        "lasting": "core.backoff:is_stable",
        "decommission": "core.decommissioning:decommission",
    },
    "core.backoff": {
        "set_aside": "exclude_worker",
        "trust_again": "end_exclusion",
        "time_is_over": "on_exclusion_deadline",
        "ended_at_once": "record_startup_failure",
        "keeps_away": "avoids_until",
        "application_over": "on_application_finished",
        "lasting": "is_stable",
        "DOUBTS": "EXCLUSION_THRESHOLD",
        "ASIDE_MAX_S": "EXCLUSION_MAX_S",
        "ASIDE_ALONE_S": "EXCLUSION_SINGLE_APP_MAX_S",
    },
    "core.decommissioning": {"still_leaving": "repeat_notifications"},
    "core.drivers": {**_SCHEDULING_PASS, "place": "former:place", "choose_slot": "former:choose_slot"},
    "core.effects": {"TellAside": "NotifyExclusion"},
    "core.entities": {"Aside": "Exclusion", "STORY_LENGTH": "STATE_HISTORY_LENGTH"},
    "core.recovery": {"Foreseen": "PrefetchCache"},
    "core.explain.sharing": {"executor_warning": "core.explain.fit:driver_warning"},
    "core.scheduling.deadlock": {"slot_leaving_capacity": "former:slot_leaving_capacity"},
    "core.scheduling.preemption": {"check": "core.scheduling.reserving:review"},
    "core.scheduling.queue_scheduling": {"within_maximum": "former:within_maximum"},
    "core.scheduling.reserving": {
        "entitled_requests": "former:entitled_requests",
        "borrowable": "former:borrowable",
        "fits_idle_cluster": "former:fits_idle_cluster",
    },
    "core.stale_restore": {
        "doubted": "mark_uncertain",
        "began_since": "executor_postdates_snapshot",
        "taken_over": "adopt_driver",
        "given_back": "adopt_executor",
        "LEFT_OUT": "SKIPPED_NUMBERS",
    },
    "core.state": {"Book": "ClusterState", "REST_S": "FIRST_EXCLUSION_S"},
    "core.explain.waiting": {"driver_request": "former:driver_request"},
    "fence": {"fence_and_say": "fence_and_log", "ANSWER_S": "RESPONSE_TIMEOUT_S"},
    "http.security.auth": {"Gate": "Authenticator", "Refusal": "Rejection", "further_keys": "parse_keys_file"},
    "http.interfaces": {"Showing": "ClusterSource", "MasterFace": "MasterInterface", "WorkerFace": "WorkerInterface"},
    "http.live": {"master_says": "master_event", "worker_says": "worker_event", "Say": "EventFactory"},
    "http.monitoring.metrics_push": {"Apart": "SerialThreadRunner"},
    "http.responses": {"json_answer": "json_response"},
    "http.rest": {"Refused": "SubmissionRejected"},
    "http.proxy.reverse_proxy": {"moved": "rewrite_location"},
    "http.server": {"Running": "RunningServers"},
    "http.ui.formatting": {"shown_arguments": "redact_arguments"},
    "http.ui.guard": {
        "refused_as_foreign": "cross_site_error",
        "refused_as_rebound": "unknown_host_error",
        "name_of_host": "host_to_verify",
        "is_named": "matches_host",
    },
    "http.ui.master_pages": {"Made": "CachedPage"},
    "http.views": {"Counts": "EntityCounts"},
    "localcluster.zookeeper": {"Lacking": "MissingDependency"},
    "master.daemon": {"LOOK_S": "LEASE_CHECK_S"},
    "master.fence_process": {"post": "start_fence_process"},
    "master.metrics": {"of_cluster": "former:of_cluster"},
    "master.pipeline": {"Figures": "MasterCounters"},
    "master.standby": {"AT_ONCE": "DECODE_BATCH"},
    "master.term": {"Term": "LeaderTerm"},
    "processes.active_process": {"Ended": "TerminationRequested", "Held": "ActiveProcess"},
    "processes.keeper": {"Keeper": "Shim", "keep": "run_specification", "awaited": "read_path"},
    "processes.launching.event_log": {"settled": "extra_properties"},
    "processes.launching.executor": {"UNSPOKEN": "UNSUPPORTED_OPTIONS", "for_people": "display_fields"},
    "processes.launching.fetch_limits": {"Bounds": "FetchLimits"},
    "processes.host_health": {
        "Health": "HostHealth",
        "LOOK_S": "CHECK_INTERVAL_S",
        "PATIENCE_S": "CHECK_TIMEOUT_S",
        "short_of_room": "disk_problem",
    },
    "processes.journal": {"Known": "JournaledProcess"},
    "processes.launching.java": {"split_options": "former:split_options"},
    "processes.launching.launch": {
        "Place": "LaunchContext",
        "for_people": "display_fields",
        "surroundings": "base_environment",
        "ELSEWHERE": "SUBMITTER_VARIABLES",
    },
    "processes.drain_file": {"Wish": "MaintenanceMode", "wanted": "read_mode", "want": "write_mode"},
    "processes.orphan_scan": {"mend": "restore_live_shims"},
    "processes.pool": {"now_ms": "util.clock:wall_ms"},
    "processes.prefork": {"Spare": "ShimLauncher", "SAY_S": "RESPONSE_TIMEOUT_S"},
    "processes.prepare": {"Movable": "HostLaunchError", "note": "write_launch_files"},
    "processes.runs": {"Order": "ShimSpec", "LOOK_S": "STARTUP_POLL_S"},
    "processes.service": {"ASK_S": "SYSTEMCTL_TIMEOUT_S"},
    "processes.disk.shuffle_files": {"PATIENCE_S": "TIMEOUT_S", "answers": "is_listening"},
    "processes.shuffle_service": {"LOOK_S": "POLL_S", "AGAIN_S": "RESTART_DELAY_S"},
    "processes.supervise": {"Over": "FinalState", "Again": "Restart", "in_words": "describe_exit"},
    "processes.control_repair": {"LOOK_S": "CHECK_INTERVAL_S", "keep_up": "maintain_directories"},
    "rpc.control": {"Counts": "ControlCounters"},
    "rpc.java.tags": {"shown": "printable_name"},
    "rpc.master_links": {"judge": "epoch_verdict"},
    "rpc.server": {"LOOKS": "SILENCE_CHECKS", "LEAST_SILENCE_S": "MIN_SILENCE_S"},
    "rpc.spark.env": {"Counts": "SparkEnvCounters"},
    "rpc.spark.kinds": {"Reading": "DecodeState"},
    "rpc.suid.lines": {"Line": "SparkVersion", "Lines": "SparkVersions"},
    "spark_peers.apache_masters": {"Channel": "ApacheMasterChannel"},
    "spark_peers.applications": {"SOUGHT_S": "RECONNECT_TIMEOUT_S", "SOUGHT_STEPS": "RECONNECT_STEPS"},
    "spark_peers.descriptions": {"Refused": "InvalidSubmission"},
    "spark_peers.detect_version": {
        "LineUnknown": "SparkVersionUnknown",
        "lines_of_workers": "worker_spark_versions",
        "names_here": "candidate_versions",
    },
    "spark_peers.driver_link": {"Link": "DriverLink"},
    "spark_peers.driver_page": {"line_of_page": "version_from_web_ui"},
    "spark_peers.gateway": {"Port": "spark_peers.interface:GatewayMaster", "Env": "spark_peers.interface:GatewayEnv"},
    "spark_peers.interface": {"Port": "GatewayMaster", "Env": "GatewayEnv"},
    "spark_peers.pending": {"Kept": "PendingRegistrations"},
    "spark_peers.worker_commands": {"Orders": "WorkerCommands"},
    "util.change_counter": {"Versions": "ChangeCounter"},
    "util.tasks": {"lasting": "restart_on_error"},
    "worker.daemon": {
        "LAST_WORDS_S": "FINAL_ACK_TIMEOUT_S",
        "REFUSED_AGAIN_S": "REGISTRATION_RETRY_S",
        "LOOK_S": "MAINTENANCE_POLL_S",
        "WorkerView": "Worker",
    },
}

_PREFIX = f"{__package__}."


def _resolve(path: str, name: str) -> Any:
    """Return the object that an earlier release provided as `name` in the module `path`.

    Python calls this through the module's `__getattr__`, so only for names that the module no longer defines.
    """
    if name in NAMES.get(path, ()):
        module, _, current = NAMES[path][name].rpartition(":")
        return getattr(import_module(_PREFIX + (module or path)), current)
    # Forward the lookup to the module listed in PACKAGES, unless `name` is a submodule of the package. `from package import submodule`
    # first looks the submodule up as an attribute, and that lookup must not import the module listed in PACKAGES.
    if path in PACKAGES and not name.startswith("__") and not _find(f"{_PREFIX}{path}.{name}", sys.modules[_PREFIX + path].__path__):
        return getattr(import_module(_PREFIX + PACKAGES[path]), name)
    raise AttributeError(f"module {_PREFIX + path!r} has no attribute {name!r}")


def _find(fullname: str, search_path: Sequence[str] | None) -> ModuleSpec | None:
    """Return the spec that Python would use without this hook."""
    specs = (finder.find_spec(fullname, search_path) for finder in sys.meta_path if not isinstance(finder, _Finder))
    return next(filter(None, specs), None)


class _MovedLoader:
    """An import loader that makes a module's former path an alias of its current path. Both paths yield the same module object."""

    def create_module(self, _spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module(_PREFIX + MODULES[module.__name__.removeprefix(_PREFIX)])


class _FormerNamesLoader:
    """Wraps a module's loader, and gives the module a `__getattr__` that resolves former names."""

    def __init__(self, loader: Any, path: str) -> None:
        self._loader, self._path = loader, path

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        self._loader.exec_module(module)
        vars(module)["__getattr__"] = lambda name: _resolve(self._path, name)


class _Finder:
    def find_spec(self, fullname: str, search_path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        if not fullname.startswith(_PREFIX):
            return None
        path = fullname.removeprefix(_PREFIX)
        if path in MODULES:
            return ModuleSpec(fullname, _MovedLoader())  # type: ignore[arg-type]
        spec = _find(fullname, search_path) if path in PACKAGES or path in NAMES else None
        if spec:
            spec.loader = _FormerNamesLoader(spec.loader, path)  # type: ignore[assignment]
        return spec


def install() -> None:
    """Activate the aliases in this process."""
    sys.meta_path.insert(0, _Finder())
