"""Render the managed block of /etc/hosts, and disable loopback lines that would shadow it. This module does no I/O."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .marked_block import append_managed_block, split_managed_block

#: The prefix of a disabled loopback line, which allows the line to be restored.
OFF = "# spark-ha off: "
#: The suffix of the line that holds the remaining names of a disabled line.
REST = "  # spark-ha rest"


@dataclass(frozen=True)
class Entry:
    """A host's line. If ``ip`` is None, the address is unknown in this run and the existing line is kept."""

    ip: str | None
    names: tuple[str, ...]


def build_entries_and_own_names(peers: Iterable[Mapping[str, Any]], me: str, system_names: Iterable[str]) -> tuple[list[Entry], list[str]]:
    """Return the entries and the own names of the host ``me``.

    The host's own line also gets its system host name, which must resolve to the cluster address instead of loopback.
    """
    own = [name for name in system_names if name and not name.startswith("localhost")]
    entries = []
    for peer in peers:
        names = peer["names"]
        if peer["host"] == me:
            names = own = [*names, *own]
        if names:
            # Host names are case-insensitive, and the first spelling is kept.
            spellings: dict[str, str] = {}
            for name in names:
                spellings.setdefault(name.lower(), name)
            entries.append(Entry(peer["ip"] or None, tuple(spellings.values())))
    return entries, own


def render_hosts_file(text: str, entries: Sequence[Entry], own_names: Iterable[str]) -> str:
    """Return /etc/hosts with the managed block and without own names on loopback lines. An empty ``entries`` reverts all changes.

    Debian writes ``127.0.1.1 <own name>``. With it Java's InetAddress.getLocalHost, and so Spark, binds and advertises
    loopback. glibc returns all matching lines (``multi on`` in Debian's host.conf), so a better line in front does not help.
    """
    outside, block = split_managed_block(text)
    outside = _restore_disabled_lines(outside)
    kept = {name: line for line in block for name in _host_names_on_line(line)}
    shadowed = _own_names_on_loopback(outside, {name.lower() for name in own_names if not _is_localhost(name)})
    own = {name.lower() for name in (*own_names, *shadowed)}
    lines: list[str] = []
    for entry in entries:
        if entry.ip is None:
            lines += [line for line in dict.fromkeys(kept.get(name, "") for name in entry.names) if line]
            continue
        # The names from the loopback line come first, so that the output of `hostname -f` does not change.
        mine = shadowed if own & {name.lower() for name in entry.names} else []
        lines.append(f"{entry.ip} {' '.join(dict.fromkeys([*mine, *entry.names]))}")
    if lines:
        present = {tuple(_split_line_fields(line)) for line in outside}
        outside = [new for line in outside for new in _disable_own_loopback_line(line, own, present)]
    while outside and not outside[-1].strip():
        outside.pop()
    return str(append_managed_block(outside, lines)) or "\n"


def names_on_own_line(text: str, peer: Mapping[str, Any], system_names: Iterable[str]) -> list[str]:
    """Return the names that `render_hosts_file` puts on the line of the host ``peer`` in that host's own /etc/hosts.

    ``text`` is the content of that file.
    """
    _, block = split_managed_block(render_hosts_file(text, *build_entries_and_own_names([peer], peer["host"], system_names)))
    return [name for line in block for name in _host_names_on_line(line)]


def find_conflicting_lines(text: str, entries: Sequence[Entry]) -> list[str]:
    """Return lines outside the block that give one of the block's names another address."""
    outside, _ = split_managed_block(text)
    wanted: Mapping[str, str] = {name.lower(): entry.ip for entry in entries if entry.ip for name in entry.names}
    found = []
    for line in outside:
        fields = line.split("#")[0].split()
        if (
            len(fields) > 1
            and not _is_loopback_address(fields[0])
            and any(wanted.get(name.lower(), fields[0]) != fields[0] for name in fields[1:])
        ):
            found.append(line.strip())
    return found


def addresses_by_name(lines: Iterable[str]) -> dict[str, list[str]]:
    """Return the distinct addresses that the lines of a hosts file assign to each name. The names are in lower case."""
    found: dict[str, list[str]] = {}
    for line in lines:
        for name in _host_names_on_line(line):
            found[name.lower()] = list(dict.fromkeys([*found.get(name.lower(), []), _split_line_fields(line)[0]]))
    return found


def managed_addresses(text: str) -> dict[str, str]:
    """Return the address of each name in the managed block, in the block's order. The names are in lower case."""
    return {name: found[0] for name, found in addresses_by_name(split_managed_block(text)[1]).items()}


def _restore_disabled_lines(lines: Sequence[str]) -> list[str]:
    """Return the lines as they were before this project touched them.

    With ``manage_etc_hosts: localhost``, cloud-init adds a disabled line again at each boot and removes the spaces before comments.
    """
    disabled = [_split_line_fields(line.removeprefix(OFF)) for line in lines if line.startswith(OFF)]
    return [
        line.removeprefix(OFF)
        for line in lines
        if not line.endswith(REST.strip()) and _split_line_fields(line) not in filter(None, disabled)
    ]


def _split_line_fields(line: str) -> list[str]:
    """Return the address and the names on a line of /etc/hosts."""
    return line.split("#")[0].split()


def _host_names_on_line(line: str) -> list[str]:
    """Return the names on a line of /etc/hosts."""
    return _split_line_fields(line)[1:]


def _is_localhost(name: str) -> bool:
    return name.lower().startswith(("localhost", "ip6-"))


def _own_names_on_loopback(lines: Iterable[str], own: set[str]) -> list[str]:
    """Return the names, except localhost, on loopback lines that contain one of the host's own names. They are all aliases of the host."""
    found = [
        _host_names_on_line(line)
        for line in lines
        if _is_loopback_address((line.split() or [""])[0]) and own & {name.lower() for name in _host_names_on_line(line)}
    ]
    return list(dict.fromkeys(name for names in found for name in names if not _is_localhost(name)))


def _is_loopback_address(address: str) -> bool:
    return bool(re.match(r"127\.", address)) or address == "::1"


def _disable_own_loopback_line(line: str, own: set[str], present: set[tuple[str, ...]]) -> list[str]:
    """Return the replacement for a line. A loopback line with the host's own names is disabled, and its other names get a new line."""
    fields = _split_line_fields(line)
    own = {name for name in own if not _is_localhost(name)}
    if len(fields) < 2 or not _is_loopback_address(fields[0]) or not own & {name.lower() for name in fields[1:]}:
        return [line]
    rest = [name for name in fields[1:] if name.lower() not in own]
    needed = rest and (fields[0], *rest) not in present
    return [f"{OFF}{line}", *([f"{fields[0]} {' '.join(rest)}{REST}"] if needed else [])]
