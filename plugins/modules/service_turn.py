#!/usr/bin/python
# Copyright (c) the spark-ha authors
# Apache License 2.0 (see LICENSE)
"""Bring one systemd unit to the desired state and wait until its service is healthy."""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.latchkeeper.rules import driver_loss_error
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.daemon_process import read_command_line
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit import OPTIONS, Health, Service, UnitError
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules import (
    Plan,
    Unit,
    Wish,
    detect_daemon_implementation,
    plan_unit_action,
    would_stop_lose_drivers,
)

DOCUMENTATION = r"""
module: service_turn
short_description: Start, restart, stop or remove one systemd unit and wait until its service is healthy
description:
  - Restarts a running unit only if its files differ from the checksums that the unit wrote when it started.
  - With O(safety), first queries the other members over the network, and fails if stopping this member would cause an outage.
  - Fails instead of stopping a leading Apache Master that lists active drivers.
options:
  unit:
    description: Name of the unit, with its suffix.
    type: str
    required: true
  state:
    description:
      - The desired state. V(absent) stops and disables the unit and deletes O(files).
      - Three states change nothing. V(probe) reports the state, V(ready) waits for health, and V(check) runs only the O(safety) check.
    type: str
    choices: [started, restarted, stopped, absent, probe, ready, check]
    default: started
  enabled:
    description: Whether the unit starts at boot. By default a started unit is enabled, and a stopped unit keeps its setting.
    type: bool
  only_if_stopped:
    description: Do not restart a running unit, even if its files have changed.
    type: bool
    default: false
  watch:
    description: File with the C(sha256sum) lines that the unit writes when it starts. A missing file or a changed digest causes a restart.
    type: path
  name:
    description: Name or address of the service. The service is restarted if it listens on an address that the name no longer resolves to.
    type: str
    default: ""
  timeout:
    description: Seconds allowed for the change of state, and again for the service to become healthy.
    type: float
    default: 60
  wait:
    description: What to wait for after a start. V(responding) needs neither a quorum nor a leader.
    type: str
    choices: [healthy, responding]
    default: healthy
  files:
    description: With O(state=absent), the files and directories to delete.
    type: list
    elements: path
    default: []
  safety:
    description:
      - Enables the live check before a running service is stopped. In check mode, a failed check is a warning.
      - C(host) is this host's inventory name. C(members) maps every member, and C(zookeeper) every ZooKeeper server, to its endpoints.
      - C(timeout) is the number of seconds to wait for a safe state. C(accept_outage) skips the check for masters and ZooKeeper.
      - For a worker, the check fails if it runs executors or drivers, unless C(accept_application_loss) or C(accept_driver_loss) is set.
    type: dict
  repair:
    description: Marks the restart as the repair of a stopped or unhealthy service. If it stays unhealthy, O(safety) allows the restart.
    type: bool
    default: false
  accept_driver_loss:
    description: Stop or restart a leading master although it lists active drivers.
    type: bool
    default: false
  refuse_drivers:
    description: With O(state=probe), fail if a restart is needed or O(planned), and active drivers would be lost.
    type: bool
    default: false
  planned:
    description: With O(refuse_drivers), a stop or restart will follow regardless of the checksums.
    type: bool
    default: false
  daemons:
    description:
      - The desired daemon implementation. Apache's Master loses active drivers on every change of leader.
      - The sparkd master loses them only if Apache's Master replaces it.
    type: str
    choices: [sparkd, apache]
    default: apache
  forecast:
    description:
      - Files that a check-mode run would have changed so far. The action plugin sets this option.
      - A path that ends in / stands for everything below it.
    type: list
    elements: str
    default: []
  masked_directories:
    description: If a start fails, the error quotes the journal. Secrets from the files in these directories are masked in the quotation.
    type: list
    elements: path
    default: []
  mode_file:
    description: File in which the unit records the recovery mode of its process. Without it, the mode is read from the command line.
    type: path
  health:
    description: How to check that the service works. Without it, an active unit counts as healthy.
    type: dict
    suboptions:
      kind:
        description: The type of service.
        type: str
        required: true
        choices: [master, worker, zookeeper, port, connect]
      address:
        description: Name or address to query from this host.
        type: str
        default: 127.0.0.1
      port:
        description: The web UI port (master, worker), the client port (zookeeper, connect), or a port that must accept connections (port).
        type: int
        required: true
      masters:
        description: C(host:port) of every master's web UI. One master must be ALIVE and, for a worker, list it as ALIVE.
        type: list
        elements: str
        default: []
      ca_file:
        description: The CA certificate of a Connect server's TLS proxy. If empty, the check uses neither TLS nor a token.
        type: str
        default: ""
      token_file:
        description: The environment file with a Connect server's token.
        type: str
        default: ""
      record:
        description:
          - File in which the latchkeeper (the failover helper of an Apache master) records the master's ZooKeeper session.
          - The health check requires that the record belongs to the running master process.
        type: path
      latchkeeper:
        description: Command of the host's latchkeeper. If it is given, an Apache standby counts only while it has a latch.
        type: list
        elements: str
        default: []
      running_config:
        description: The zoo.cfg that a ZooKeeper server was started with. If it exists, its client address and port take precedence.
        type: path
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: Reports what would be done.
    support: full
"""

EXAMPLES = r"""
- name: Restart ZooKeeper if its files have changed and the quorum survives
  service_turn:
    unit: zookeeper.service
    watch: /run/zookeeper/started-with
    health: {kind: zookeeper, port: 2181}
    safety:
      host: zk1
      members: {zk1: ["zk1:2181"], zk2: ["zk2:2181"], zk3: ["zk3:2181"]}
"""

RETURN = r"""
action:
  description: What was done, or would be done in check mode. One of none, start, restart and stop.
  type: str
  returned: when the state can change the unit
restarted:
  description: Whether a running process was replaced.
  type: bool
  returned: when the state can change the unit
reason:
  description: The reason for the action, or for O(state=probe) the reason why a restart is needed.
  type: str
  returned: except for ready and check
was_leader:
  description: Whether the service was the leader before the change.
  type: bool
  returned: when the state can change the unit
seconds:
  description: How long the change took, including the wait for health.
  type: float
  returned: when the state can change the unit
running:
  description: Whether the unit is active.
  type: bool
  returned: probe
needs_restart:
  description: Whether the unit runs and was started with files that have since changed.
  type: bool
  returned: probe
is_leader:
  description: Whether the service is the leader, that is, a master with status ALIVE or a ZooKeeper server in mode leader or standalone.
  type: bool
  returned: probe
recovery_mode:
  description: Recovery mode that the running process was started with.
  type: str
  returned: probe
daemons:
  description: Implementation of the running master or worker, V(apache) or V(sparkd). Empty if none runs.
  type: str
  returned: probe
drivers:
  description: Active drivers that the master lists, id to state; at most 1,000.
  type: dict
  returned: probe
"""

SAFETY = {
    "host": {"type": "str", "required": True},
    "members": {"type": "dict", "default": {}},
    "zookeeper": {"type": "dict", "default": {}},
    "timeout": {"type": "float", "default": 30.0},
    "accept_outage": {"type": "bool", "default": False},
    "accept_application_loss": {"type": "bool", "default": False},
    "accept_driver_loss": {"type": "bool", "default": False},
}


def fail_if_drivers_at_risk(module: AnsibleModule, service: Service, daemons: str, health: Health) -> None:
    """Fail if stopping this master would lose active drivers.

    In check mode, the restart may be needed only because of file changes that were not really made. In that case, warn instead.
    """
    accepted = module.params["accept_driver_loss"] or not would_stop_lose_drivers(daemons, module.params["daemons"])
    if message := driver_loss_error(health.status, health.drivers, accepted, health.unlisted_drivers):
        if not service.stale_by_forecast:
            module.fail_json(msg=message, drivers=health.drivers)
        module.warn(message)


def fail_if_cluster_at_risk(module: AnsibleModule, service: Service) -> None:
    """Fail if stopping the service now would cause an outage or kill running work. In check mode, warn instead."""
    cluster = module.params["safety"]
    if cluster and (
        reason := service.wait_until_safe_to_stop(cluster, module.params["repair"], 0.0 if module.check_mode else cluster["timeout"])
    ):
        if not module.check_mode:
            module.fail_json(msg=reason)
        module.warn(f"A real run would stop here. {reason}")


def probe_service(module: AnsibleModule, service: Service) -> dict[str, Any]:
    """Return the state of the service."""
    state: dict[str, Any] = service.probe_service_state()
    if module.params["refuse_drivers"] and (state["needs_restart"] or module.params["planned"]):
        health = Health(True, "", status=state["status"], drivers=state["drivers"], unlisted_drivers=state["unlisted_drivers"])
        fail_if_drivers_at_risk(module, service, state["daemons"], health)
    return state


def desired_state(params: dict[str, Any]) -> Wish:
    """Return the unit state that the module's options request."""
    if params["state"] == "absent":
        return Wish("stopped", False, params["only_if_stopped"])
    enabled = params["enabled"]
    if enabled is None and params["state"] != "stopped":
        enabled = True
    return Wish(params["state"], enabled, params["only_if_stopped"])


def require_unit_is_controllable(module: AnsibleModule, service: Service, unit: Unit, plan: Plan) -> None:
    """Fail if the unit belongs to other software. Raises UnitError if the unit must run but is masked or missing."""
    # Never change a unit of the same name that other software installed. start.yml, stop.yml and restart.yml rely on this test, because
    # they run no preflight checks. Skip it in check mode: a real run of site.yml would have replaced the unit before this point.
    if (plan.has_changes or files_to_remove(module.params)) and not module.check_mode and service.is_foreign_unit(unit):
        module.fail_json(
            msg=f"spark-ha did not install {unit.fragment_path}, so {service.unit} was not changed. "
            "Run ansible-playbook site.yml, which lists the conflicts on this host and explains how to resolve them."
        )
    if unit.load_state == "masked" and module.params["state"] not in ("stopped", "absent"):
        raise service.build_unit_error(f"the unit is masked; run systemctl unmask {service.unit} to allow it to start")
    if plan.action in ("start", "restart") and not unit.is_loaded and not module.check_mode:
        raise service.build_unit_error(f"there is no such unit to start (LoadState={unit.load_state}); run site.yml to install it")


def require_safe_to_stop(module: AnsibleModule, service: Service, unit: Unit) -> Health:
    """Fail if the running service must not stop now. Otherwise return its health before the stop."""
    fail_if_cluster_at_risk(module, service)
    health = service.query_health(unit)
    fail_if_drivers_at_risk(module, service, detect_daemon_implementation(read_command_line(unit.main_pid)), health)
    return health


def files_to_remove(params: dict[str, Any]) -> list[Path]:
    """Return the existing files that the state absent deletes."""
    if params["state"] != "absent":
        return []
    return [Path(path) for path in params["files"] if os.path.lexists(path)]


def apply_plan_and_wait(service: Service, unit: Unit, plan: Plan, files: list[Path], wait: str) -> str:
    """Apply the plan and delete the files. After a start, wait for the service and return the description of its health."""
    service.run_planned_systemctl_commands(plan, unit.invocation if unit.is_running else "")
    if files:
        service.remove_unit(files)
    return service.wait_until_ready(wait) if plan.action in ("start", "restart") else ""


def describe_change(unit_name: str, plan: Plan, files: list[Path]) -> str:
    """Return the text for --diff, which is empty if there is no action and no file to delete."""
    lines = [] if plan.action == "none" else [f"{plan.action}, {plan.reason}"]
    lines += [f"remove {path}" for path in files]
    return "".join(f"{unit_name}: {line}\n" for line in lines)


def apply_desired_state(module: AnsibleModule, service: Service) -> dict[str, Any]:
    """Bring the unit to the desired state and return the result. Raises UnitError."""
    started = time.monotonic()
    unit = service.read_unit_state()
    plan = plan_unit_action(unit, service.find_restart_reason(unit), desired_state(module.params))
    require_unit_is_controllable(module, service, unit, plan)
    before = Health(False, "")
    if plan.action in ("restart", "stop") and unit.is_running and service.check:
        before = require_safe_to_stop(module, service, unit)
    files = files_to_remove(module.params)
    seen = "" if module.check_mode else apply_plan_and_wait(service, unit, plan, files, module.params["wait"])
    result: dict[str, Any] = {
        "changed": plan.has_changes or bool(files),
        "action": plan.action,
        "restarted": plan.action == "restart",
        "reason": plan.reason,
        "was_leader": before.leader,
        "seen": seen,
        "seconds": round(time.monotonic() - started, 2),
    }
    diff = describe_change(service.unit, plan, files)
    if diff and module._diff:
        result["diff"] = {"prepared": diff}
    return result


def main() -> None:
    """Run the module."""
    states = ["started", "restarted", "stopped", "absent", "probe", "ready", "check"]
    module = AnsibleModule(
        argument_spec={
            **OPTIONS,
            "state": {"type": "str", "choices": states, "default": "started"},
            "enabled": {"type": "bool"},
            "only_if_stopped": {"type": "bool", "default": False},
            "timeout": {"type": "float", "default": 60.0},
            "wait": {"type": "str", "choices": ["healthy", "responding"], "default": "healthy"},
            "files": {"type": "list", "elements": "path", "default": []},
            "safety": {"type": "dict", "options": SAFETY},
            "repair": {"type": "bool", "default": False},
            "accept_driver_loss": {"type": "bool", "default": False},
            "refuse_drivers": {"type": "bool", "default": False},
            "planned": {"type": "bool", "default": False},
            "daemons": {"type": "str", "choices": ["sparkd", "apache"], "default": "apache"},
            "masked_directories": {"type": "list", "elements": "path", "default": []},
            "forecast": {"type": "list", "elements": "str", "default": []},
        },
        required_by={"safety": "health"},
        supports_check_mode=True,
    )
    service = Service(module.params, module.params["forecast"], module.params["timeout"])
    result: dict[str, Any] = {"changed": False}
    try:
        match module.params["state"]:
            case "probe":
                result |= probe_service(module, service)
            case "ready":
                result["seen"] = "" if module.check_mode else service.wait_until_ready(module.params["wait"])
            case "check":
                fail_if_cluster_at_risk(module, service)
            case _:
                result = apply_desired_state(module, service)
    except UnitError as error:
        module.fail_json(msg=service.format_error_with_journal(error, module.params["masked_directories"]), service_failed=True)
    module.exit_json(**result)


if __name__ == "__main__":
    main()
