"""Decide whether a systemd unit must be started, restarted, stopped or left alone. This module does no I/O.

When a unit starts, it writes the ``sha256sum`` of its configuration files to a checksum file (ExecStartPre). The process is up to
date as long as the files still have these digests. Unlike an Ansible handler, this record survives an interrupted run.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Literal

from ..service_definitions import detect_daemon_implementation as detect_daemon_implementation
from ..sparkd.shared.tcp_probe import is_loopback

PROPERTIES = (
    "LoadState",
    "ActiveState",
    "SubState",
    "UnitFileState",
    "NeedDaemonReload",
    "MainPID",
    "NRestarts",
    "Result",
    "FragmentPath",
    "InvocationID",
)
State = Literal["started", "restarted", "stopped"]
Action = Literal["none", "start", "restart", "stop"]


@dataclass(frozen=True)
class Unit:
    """The state of a unit according to ``systemctl show``."""

    load_state: str = "not-found"
    active_state: str = "inactive"
    sub_state: str = "dead"
    unit_file_state: str = ""
    need_reload: bool = False
    main_pid: int = 0
    restarts: int = 0
    result: str = ""
    fragment_path: str = ""
    invocation: str = ""

    @property
    def is_loaded(self) -> bool:
        """Whether systemd has loaded a unit file."""
        return self.load_state == "loaded"

    @property
    def is_running(self) -> bool:
        """Whether the unit is active. A unit that is waiting for an automatic restart is not."""
        return self.active_state in ("active", "reloading")

    @property
    def is_stopped(self) -> bool:
        """Whether the unit is down and systemd will not restart it."""
        return self.active_state in ("inactive", "failed")


@dataclass(frozen=True)
class Wish:
    """The desired state of a unit. If ``enabled`` is None, the setting is left unchanged."""

    state: State
    enabled: bool | None = True
    only_if_stopped: bool = False


@dataclass(frozen=True)
class Plan:
    """The systemctl operations to run, in the order reload, enable, action. ``reason`` is human-readable."""

    reload: bool
    enable: bool | None
    action: Action
    reason: str
    retrying: bool = False  # systemd is restarting the unit after a failure.

    @property
    def has_changes(self) -> bool:
        """Whether the plan changes the unit. A daemon-reload alone does not count as a change."""
        return self.enable is not None or self.action != "none"


def parse_systemctl_show(text: str) -> Unit:
    """Parse ``systemctl show -p ...``; properties that an older systemd lacks keep their defaults."""
    values = dict(line.split("=", 1) for line in text.splitlines() if "=" in line)

    def int_property(key: str) -> int:
        value = values.get(key, "0")
        return int(value) if value.isascii() and value.isdigit() else 0

    return Unit(
        load_state=values.get("LoadState", "not-found"),
        active_state=values.get("ActiveState", "inactive"),
        sub_state=values.get("SubState", "dead"),
        unit_file_state=values.get("UnitFileState", ""),
        need_reload=values.get("NeedDaemonReload") == "yes",
        main_pid=int_property("MainPID"),
        restarts=int_property("NRestarts"),
        result=values.get("Result", ""),
        fragment_path=values.get("FragmentPath", ""),
        invocation=values.get("InvocationID", ""),
    )


def parse_checksum_file(text: str) -> dict[str, str]:
    """Parse the output of sha256sum into digests by path. Raises ValueError for a malformed line."""
    digests = {}
    for line in text.splitlines():
        match = re.fullmatch(r"([0-9a-f]{64}) [ *](/.+)", line)
        if match is None:
            raise ValueError(f"not a line of sha256sum output: {line[:80]!r}")
        digests[match[2]] = match[1]
    return digests


def select_checksums_named_in_unit(stamp: Mapping[str, str], unit_text: str) -> dict[str, str]:
    """Return the digests of the paths that a unit file names. The comparison ignores the characters that quoting adds or doubles."""
    unquoted = str.maketrans("", "", "\\'\"$%")
    text = unit_text.translate(unquoted)
    return {path: digest for path, digest in stamp.items() if path.translate(unquoted) in text}


def is_java_binary(path: str) -> bool:
    """Return whether a path of a checksum file is the service's Java, and not a configuration file."""
    return path.endswith("/bin/java")


def describe_stale_config(unit: Unit, stamp: Mapping[str, str] | None, now: Mapping[str, str | None], new_release: str = "") -> str:
    """Return why a running unit's configuration is out of date, or an empty string if it is current.

    ``stamp`` has the digests at the unit's start, or is None if unreadable. ``now`` has the current digests, with None for a missing file.
    ``new_release`` is the release of a sparkd that was activated after the unit's start.
    """
    if new_release:
        return f"sparkd {new_release} was installed"
    if unit.need_reload:
        return "its unit file changed"
    if not stamp:
        return "the checksums of its configuration were not recorded at its start"
    changed = [path for path, digest in stamp.items() if now.get(path) is not None and now[path] != digest]
    gone = [path for path in stamp if now.get(path) is None]
    parts = []
    if changed:
        parts.append(f"changed since its start: {', '.join(changed)}")
    if gone:
        parts.append(f"removed since its start: {', '.join(gone)}")
    return "; ".join(parts)


def describe_pending_file_changes(watched: Collection[str], rewritten: Collection[str]) -> str:
    """Return a message that lists the watched files that a real run would rewrite, or an empty string if there are none.

    A path in ``rewritten`` that ends in / includes everything below it.
    """
    below = tuple(path for path in rewritten if path.endswith("/"))
    found = [path for path in watched if path in rewritten or path.startswith(below)]
    return f"going to change: {', '.join(found)}" if found else ""


def describe_address_change(name: str, now: Collection[str], bound: Collection[str]) -> str:
    """Return a message if a process listens on an address that its name no longer resolves to, otherwise an empty string.

    ``now`` has the name's addresses, and ``bound`` has the listening addresses. Wildcard and loopback addresses are ignored.
    """

    def specific_non_loopback_addresses(addresses: Collection[str]) -> set[str]:
        return {text for text in addresses if not ((ip := ipaddress.ip_address(text)).is_unspecified or ip.is_loopback)}

    own, wanted = specific_non_loopback_addresses(bound), specific_non_loopback_addresses(now)
    if not own or not wanted or own & wanted:
        return ""
    return f"it listens on {', '.join(sorted(own))}, but {name} now resolves to {', '.join(sorted(wanted))}"


def describe_loopback_only_binding(name: str, now: Collection[str], bound: Collection[str]) -> str:
    """Return a message if a process listens only on loopback although its host name now resolves to another address.

    ``now`` has the name's addresses, and ``bound`` has the listening addresses. Wildcard addresses are ignored. The result is an empty
    string if there is no such mismatch.
    """
    specific = sorted(text for text in bound if not ipaddress.ip_address(text).is_unspecified)
    if not specific or not now or not all(map(is_loopback, specific)) or any(map(is_loopback, now)):
        return ""
    return f"it listens on {', '.join(specific)}, but {name} now resolves to {', '.join(sorted(now))}"


def parse_quorum_ports(config: str, name: str) -> list[int]:
    """Return the peer and election ports that a zoo.cfg assigns to the server with this name."""
    found = re.search(rf"(?m)^server\.\d+={re.escape(name)}:(\d+):(\d+)", config)
    return [int(port) for port in found.groups()] if found else []


def plan_unit_action(unit: Unit, stale: str, wish: Wish) -> Plan:
    """Return the plan that brings the unit to the desired state. ``stale`` is the result of describe_stale_config, if files are watched."""
    enable = None
    if wish.enabled is not None and unit.is_loaded and unit.unit_file_state in ("enabled", "enabled-runtime", "disabled", ""):
        enabled_now = unit.unit_file_state == "enabled"
        enable = wish.enabled if enabled_now != wish.enabled else None
    reload = unit.need_reload

    def build_plan(action: Action, reason: str) -> Plan:
        return Plan(
            reload=reload, enable=enable, action=action, reason=reason, retrying=unit.active_state == "activating" and unit.restarts > 0
        )

    if wish.state == "stopped":
        if unit.is_stopped:
            return build_plan("none", "it is stopped")
        return build_plan("stop", "it is running")
    if not unit.is_running:
        return build_plan("start", f"it is {unit.active_state}" if unit.is_loaded else "it is not installed yet")
    if wish.only_if_stopped:
        return build_plan("none", "it is running")
    if wish.state == "restarted":
        return build_plan("restart", "a restart was requested")
    if stale:
        return build_plan("restart", stale)
    return build_plan("none", "its configuration is up to date")


def would_stop_lose_drivers(running: str, wanted: str) -> bool:
    """Return whether stopping the leader loses active drivers. They survive only if both the old and the new daemons are sparkd."""
    return running != "sparkd" or wanted != "sparkd"
