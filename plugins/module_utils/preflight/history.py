"""Preflight rules for the history server, which must read event logs from the directory that applications write to. No I/O."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from ansible_collections.spark_ha.standalone.plugins.module_utils.formatting import name_list
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.model import Inventory, Problem, show

GROUP = "spark_history"
VARIABLE = "spark_history_dir"
#: Matches an absolute path or the URL of a Hadoop-compatible file system.
_PLACE = re.compile(r"/.+|file:/.+|[a-z][a-z0-9+.-]*://.+")


def check(inventory: Inventory) -> Iterator[Problem]:
    """Yield the problems that prevent the history server from reading the event logs of all applications."""
    servers, hosts = tuple(inventory.members(GROUP)), inventory.spark_hosts()
    if not servers:
        return
    place = str(inventory.get(servers[0], VARIABLE) or "").strip()
    if not place and len(hosts) > 1:
        yield Problem(
            servers,
            VARIABLE,
            "not set",
            f"Drivers can run on {len(hosts)} hosts ({name_list(hosts)}), and the history server must read all their event logs.",
            f"mount a shared directory (such as NFS) on all these hosts and set {VARIABLE}: /mnt/shared/spark-history; or use a "
            f"Hadoop-compatible file system, such as {VARIABLE}: hdfs://host:8020/spark-history.",
        )
    elif place and not _PLACE.fullmatch(place):
        yield Problem(
            servers,
            VARIABLE,
            show(VARIABLE, place),
            "This is neither an absolute path nor a URL.",
            "use a value such as /mnt/shared/spark-history or hdfs://host:8020/spark-history.",
        )
    for value, where in inventory.by_value("spark_defaults", hosts):
        other = str(value.get("spark.eventLog.dir") or "") if isinstance(value, Mapping) else ""
        if other and _path(other) != _path(place):
            yield Problem(
                where,
                "spark_defaults",
                f"spark.eventLog.dir: {other}",
                f"Applications would write event logs to this directory, but the history server reads {place or 'another directory'}.",
                f"remove the property from spark_defaults. To use this directory, set {VARIABLE}: {other}.",
            )


def _path(place: str) -> str:
    return re.sub(r"^file:/+", "/", place.strip()).rstrip("/")
