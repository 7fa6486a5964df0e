"""The latchkeeper's configuration file, written by the role spark_master."""

from __future__ import annotations

import json
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any

from . import pages

DEFAULT_PATH = "/etc/spark/latchkeeper.json"
SIZE_LIMIT = 1024 * 1024


class ConfigError(Exception):
    """The configuration file is missing, is not JSON, or has an invalid value. The message gives the details."""


@dataclass(frozen=True)
class Config:
    """The latchkeeper's addresses, file paths and timeouts. Times are in seconds."""

    recovery_mode: str
    page: str  # The host:port of the local master's web UI.
    zookeeper: str = ""  # The connect string, including any chroot.
    zookeeper_dir: str = "/spark"
    masters: tuple[str, ...] = ()  # The host:port of every master's web UI.
    pid_file: str = "/run/spark-master/pid"  # The systemd unit writes this file when the master starts.
    record: str = "/run/spark-latchkeeper/master.json"
    fence_delay_s: float = 2.0
    fence_timeout_s: float = 6.0
    handover_timeout_s: float = 8.0
    stop_timeout_s: float = 10.0

    @property
    def uses_leader_election(self) -> bool:
        """Whether the masters elect a leader through ZooKeeper. In other modes, each master elects itself (MonarchyLeaderAgent)."""
        return self.recovery_mode == "ZOOKEEPER"

    @property
    def other_master_endpoints(self) -> tuple[str, ...]:
        """The web UI addresses of the other masters."""
        return tuple(endpoint for endpoint in self.masters if endpoint != self.page)


def parse(raw: bytes) -> Config:
    """Parse the configuration. Unknown keys are rejected so that typos are noticed. Raises ConfigError."""
    try:
        value = json.loads(raw)
    except (ValueError, RecursionError) as error:
        raise ConfigError(f"not JSON: {error}") from None
    if not isinstance(value, dict):
        raise ConfigError("not a JSON object")
    known = {field.name: field.type for field in fields(Config)}
    unknown = sorted(set(value) - set(known))
    if unknown:
        raise ConfigError(f"unknown key {unknown[0]!r}; the valid keys are {', '.join(known)}")
    checked: dict[str, Any] = {}
    for name, given in value.items():
        if known[name] == "float":
            if isinstance(given, bool) or not isinstance(given, int | float) or not 0 <= given <= 3600:
                raise ConfigError(f"{name}={given!r} is not a number of seconds from 0 to 3600")
            checked[name] = float(given)
        elif name == "masters":
            if not isinstance(given, list) or not all(isinstance(entry, str) for entry in given):
                raise ConfigError(f"{name}={given!r} is not a list of host:port")
            checked[name] = tuple(given)
        elif not isinstance(given, str):
            raise ConfigError(f"{name}={given!r} is not a string")
        else:
            checked[name] = given
    try:
        config = Config(**checked)
    except TypeError as error:
        raise ConfigError(f"a key is missing: {error}") from None
    if config.uses_leader_election and not config.zookeeper:
        raise ConfigError("recovery_mode=ZOOKEEPER requires a connect string in the key zookeeper")
    if config.zookeeper:
        parse_connect_string(config.zookeeper)
    return config


def load(path: str = DEFAULT_PATH) -> Config:
    """Read and parse the configuration file. Raises ConfigError with the path in the message."""
    try:
        with Path(path).open("rb") as file:
            return parse(file.read(SIZE_LIMIT))
    except OSError as error:
        raise ConfigError(f"{path}: {error.strerror or error}") from None
    except ConfigError as error:
        raise ConfigError(f"{path}: {error}") from None


def parse_connect_string(connect: str) -> tuple[tuple[str, int], ...]:
    """Return the (host, port) of each server in a connect string. The chroot is ignored, and the default port is 2181."""
    result = []
    for part in connect.partition("/")[0].split(","):
        server = part.strip()
        has_port = ":" in server and not server.endswith("]")
        try:
            result.append(pages.split_endpoint(server if has_port else f"{server}:2181"))
        except pages.PageError:
            raise ConfigError(f"zookeeper={connect!r}: {part!r} is not host:port") from None
    return tuple(result)
