"""Read-only access to a store for `sparkd state --store`, without joining the election."""

from __future__ import annotations

import asyncio
import os
import re
from pathlib import Path
from typing import Any

from ..core.values import Record
from ..settings import RecoverySettings
from ..shared.secret_keys import is_redacted_name, redact, redact_arguments
from . import epoch, records
from .api import CoordinationError, Misconfigured, StoreUnavailable
from .counter import Counter
from .filesystem import directory
from .filesystem import engine as filesystem
from .zookeeper import layout

CONNECT_TIMEOUT_S = 10.0
HIDDEN = "*********(redacted)"

State = dict[str, Any]


def read_store_state(settings: RecoverySettings) -> State:
    """Return the store's records as JSON data, with environment variables and secrets redacted. Raises CoordinationError."""
    match settings.mode:
        case "ZOOKEEPER":
            from .zookeeper.short_session import run_in_session

            return asyncio.run(run_in_session(settings, CONNECT_TIMEOUT_S, _read_zookeeper_state))
        case "FILESYSTEM":
            if settings.directory is None:
                raise Misconfigured("spark.deploy.recoveryDirectory is not set")
            return _read_filesystem_state(settings.directory)
        case "NONE":
            return _read_none_mode_state(settings.state_dir)
        case _:
            raise Misconfigured(f"cannot read the store in recoveryMode {settings.mode}: only the custom engine can read its format")


def format_store_state(state: State) -> str:
    """Format the result of `read` as human-readable text, with one line per record."""
    lines = [f"{state['mode']} {state['place']}"]
    lines.append(f"cluster {state['cluster_id'] or '-'}, epoch {state['epoch']}, leader {state['leader'] or 'none'}")
    if len(state["masters"]) > 1:
        lines.append(f"masters in election order: {', '.join(state['masters'])}")
    for item in state["records"]:
        record = item["record"]
        shown = " ".join(f"{key}={record[key]}" for key in ("state", "name", "worker", "host") if isinstance(record.get(key), str | int))
        lines.append(f"{item['kind']:<12} {item['id']:<40} {shown}".rstrip())
    for item in state["unreadable"]:
        lines.append(f"unreadable   {item['kind']} {item['id']}: {item['why']}")
    lines += [f"quarantined  {where}" for where in state["set_aside"]]
    if not state["records"]:
        lines.append("no records")
    return "\n".join(re.sub(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]", "?", line) for line in lines)


def redact_secrets(value: Any, key: str = "") -> Any:
    """Return a copy of a record's value with secrets redacted."""
    if key == "environment" and isinstance(value, dict):
        return dict.fromkeys(value, HIDDEN)
    if isinstance(value, str | int | float) and (is_redacted_name(key) or (key == "payload" and value)):
        return HIDDEN
    if isinstance(value, str):
        return redact(value)
    if isinstance(value, dict):
        return {name: redact_secrets(inner, name) for name, inner in value.items()}
    if isinstance(value, list) and key in ("argv", "arguments", "java_options"):
        return list(redact_arguments(map(str, value)))
    if isinstance(value, list):
        return [redact_secrets(inner, key) for inner in value]
    return value


def _empty_store_state(mode: str, place: str) -> State:
    return {
        "mode": mode,
        "place": place,
        "cluster_id": "",
        "epoch": 0,
        "leader": "",
        "masters": [],
        "records": [],
        "unreadable": [],
        "set_aside": [],
    }


def _build_record_row(kind: str, record_id: str, order: int, record: Record) -> State:
    return {"kind": kind, "id": record_id, "order": order, "record": redact_secrets(record)}


async def _read_zookeeper_state(bridge: Any, place: layout.StoreLocation) -> State:
    from .zookeeper.client import NoNode

    state = _empty_store_state("ZOOKEEPER", f"{place.hosts}{place.base}")

    async def list_child_znodes(path: str) -> list[str]:
        try:
            return sorted(await bridge.list_children(path))
        except NoNode:
            return []

    if await bridge.stat_if_exists(place.base) is None:
        return state
    await bridge.sync_with_zookeeper_leader(place.base)
    mark, commit = await bridge.read_znodes([place.cluster_id_path, place.commit_znode_path])
    if mark:
        try:
            state["cluster_id"] = epoch.decode_cluster_record(mark).cluster_id
        except epoch.BadCluster as error:
            state["unreadable"].append({"kind": "cluster", "id": place.cluster_id_path, "why": str(error)})
    state["epoch"] = layout.decode_commit_znode(commit or b"")[2]
    line = layout.sort_in_election_order(await list_child_znodes(place.election_path))
    found = [
        layout.decode_master_address(raw) for raw in await bridge.read_znodes([f"{place.election_path}/{name}" for name in line]) if raw
    ]
    state["masters"] = [address.url for address in found if address]
    state["leader"] = state["masters"][0] if state["masters"] else ""
    state["set_aside"] = [f"{place.quarantine_path}/{name}" for name in await list_child_znodes(place.quarantine_path)]
    for kind in await list_child_znodes(place.records_path):
        names = await list_child_znodes(place.record_kind_path(kind))
        for name, raw in zip(names, await bridge.read_znodes([f"{place.record_kind_path(kind)}/{name}" for name in names]), strict=True):
            if raw is None:
                continue  # The record was deleted after it was listed.
            try:
                record = records.decode(raw, kind, name)
            except records.Unreadable as error:
                state["unreadable"].append({"kind": kind, "id": records.node_name_to_record_id(name), "why": str(error)})
            else:
                state["records"].append(_build_record_row(record.kind, record.id, record.order, record.record))
    state["records"].sort(key=lambda row: (row["kind"], row["order"]))
    return state


def _read_filesystem_state(path: Path) -> State:
    state = _empty_store_state("FILESYSTEM", str(path))
    if not path.is_dir():
        return state
    try:
        _add_cluster_id_and_epoch(state, path)
        # A running leader moves entries from the journal files into record files. Read the journals first. In the opposite order, an entry
        # that is moved between the two reads would be missed.
        replayed = [(journal, *directory.read_journal_writes(journal)) for journal in directory.list_journals(path)]
        found, unreadable = directory.read_records(path)
        for journal, puts, why in replayed:
            for put in puts:
                directory.apply_journal_write(found, put)
            if why:
                state["unreadable"].append({"kind": "journal", "id": journal.name, "why": why})
        state["unreadable"] += [{"kind": kind, "id": records.node_name_to_record_id(name), "why": why} for kind, name, why in unreadable]
        aside = path / "set-aside"
        state["set_aside"] = sorted(str(entry) for entry in aside.iterdir()) if aside.is_dir() else []
        leader = filesystem.read_leader_file(path)
    except OSError as error:
        raise StoreUnavailable(f"{error.filename or path}: {error.strerror}") from None
    inside = sorted(found.values(), key=lambda record: (record.kind, record.order))
    state["records"] = [_build_record_row(record.kind, record.id, record.order, record.record) for record in inside]
    if leader is not None:
        state["leader"] = leader[0].url
        state["masters"] = [leader[0].url]
    return state


def _read_none_mode_state(path: Path) -> State:
    state = _empty_store_state("NONE", str(path))
    if path.is_dir() and os.access(path, os.R_OK | os.X_OK):
        _add_cluster_id_and_epoch(state, path)
    return state


def _add_cluster_id_and_epoch(state: State, path: Path) -> None:
    counter = Counter(path)
    mark = counter.read_cluster_id_record()
    state["cluster_id"] = mark.cluster_id if mark else ""
    state["epoch"] = counter.read_epoch_number()


__all__ = ["CoordinationError", "State", "format_store_state", "read_store_state", "redact_secrets"]
