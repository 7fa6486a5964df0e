"""Render the managed blocks of authorized_keys, known_hosts and the ssh client configuration. This module does no I/O."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from .marked_block import append_managed_block, split_managed_block


@dataclass(frozen=True)
class Peer:
    """A cluster host as an ssh client and server.

    ``key`` is the Spark user's public key on the host, and ``host_keys`` have the form ``type base64``. Both are empty for a host that
    is unreachable or excluded by --limit. The existing lines for such a host in authorized_keys and known_hosts are then kept.
    ``sources`` has the addresses from which ``key`` is accepted.
    ``exposed`` means that jobs can use ``key``. It is false for every host of a cluster with a full mesh.
    """

    host: str
    names: tuple[str, ...]
    port: int
    key: str
    host_keys: tuple[str, ...]
    address: str = ""
    master: bool = False
    in_run: bool = True
    sources: tuple[str, ...] = ()
    exposed: bool = False


def parse_peers(text: str) -> list[Peer]:
    """Parse the output of the filter ``ssh_peers_json``."""
    lists = ("names", "host_keys", "sources")
    return [Peer(**item | {name: tuple(item.get(name, ())) for name in lists}) for item in json.loads(text)]


def accepts_client_key(server: Peer, client: Peer) -> bool:
    """Return whether ``server`` accepts the key of ``client``. A job must not be able to log in to a host that runs no jobs."""
    return server.exposed or not client.exposed


def mark_peers_sharing_exposed_key(peers: Sequence[Peer], authorized: str = "") -> list[Peer]:
    """Also mark each peer as exposed that has the key of an exposed peer.

    Such hosts usually share the home directory, so they must all write the same authorized_keys, and jobs can change that file.
    ``authorized`` is this host's authorized_keys, which supplies the keys of the peers outside this run.
    """
    earlier = {_parse_host_tag(line): " ".join(line.split()[-3:-1]) for line in split_managed_block(authorized)[1]}
    keys = {peer.host: peer.key or earlier.get(peer.host) for peer in peers}
    exposed_keys = {keys[peer.host] for peer in peers if peer.exposed} - {None}
    return [replace(peer, exposed=True) if keys[peer.host] in exposed_keys else peer for peer in peers]


def peers_with_accepted_keys(peers: Sequence[Peer], me: str) -> list[Peer]:
    """Return the peers whose keys the host ``me`` accepts."""
    own = next(peer for peer in peers if peer.host == me)
    return [peer for peer in peers if accepts_client_key(own, peer)]


def render_authorized_keys(text: str, peers: Sequence[Peer]) -> str:
    """Return authorized_keys with one line per peer in the managed block.

    The key of any other host is removed from the block. Lines outside the block are preserved.
    """
    outside, block = split_managed_block(text)
    kept = {_parse_host_tag(line): line for line in block if _parse_host_tag(line)}
    lines = []
    for peer in peers:
        if peer.key:
            kind, blob = peer.key.split()[:2]
            restriction = f'from="{",".join(peer.sources)}" ' if peer.sources else ""
            lines.append(f"{restriction}{kind} {blob} spark-ha:{peer.host}")
        elif peer.host in kept:
            lines.append(kept[peer.host])
    return str(append_managed_block(outside, lines))


def render_known_hosts(text: str, peers: Sequence[Peer], me: str) -> str:
    """Return known_hosts with every peer's host keys in the managed block. The keys of ``me`` also apply to localhost.

    So do the keys of each peer that has the same user key. Such hosts share the home directory, so they must all write the same file.

    A line outside the block is removed if it names a peer, because a stale key would make ssh reject that peer.
    """
    outside, block = split_managed_block(text)
    kept: dict[str, list[str]] = {}
    for line in block:
        kept.setdefault(_parse_host_tag(line), []).append(line)
    lines: list[str] = []
    taken: set[str] = set()
    own_key = next((peer.key for peer in peers if peer.host == me), "")
    for peer in peers:
        if not peer.host_keys:
            lines += kept.get(peer.host, [])
            continue
        is_local = peer.host == me or (own_key and peer.key == own_key)
        names = [*peer.names, *(("localhost", "127.0.0.1", "::1") if is_local else ())]
        entries = [name if peer.port == 22 else f"[{name}]:{peer.port}" for name in dict.fromkeys(names)]
        taken.update(entries)
        lines += [f"{','.join(entries)} {key} spark-ha:{peer.host}" for key in peer.host_keys]
    outside = [line for line in outside if line.startswith("#") or not taken & set((line.split() or [""])[0].split(","))]
    return str(append_managed_block(outside, lines))


def render_client_config(text: str, peers: Sequence[Peer]) -> str:
    """Return the ssh client configuration with the port of each peer whose sshd does not listen on port 22."""
    outside, block = split_managed_block(text)
    kept = {name: line for line in block if line.startswith("Host ") for name in line.split()[1:]}
    lines = []
    for peer in peers:
        if peer.port != 22:
            # A peer without host keys is not in this run. Its facts were not gathered and its names may be incomplete, so reuse its line.
            earlier = "" if peer.host_keys else kept.get(peer.host, "")
            lines += [earlier or f"Host {' '.join(peer.names)}", f"  Port {peer.port}"]
    return str(append_managed_block(outside, lines))


def hosts_in_managed_block(text: str) -> set[str]:
    """Return the hosts that have a line in the managed block of authorized_keys or known_hosts."""
    return {_parse_host_tag(line) for line in split_managed_block(text)[1]} - {""}


def hosts_with_changed_lines(before: str, after: str) -> set[str]:
    """Return the hosts that have a new or different line in the managed block of authorized_keys or known_hosts."""
    return {_parse_host_tag(line) for line in set(split_managed_block(after)[1]) - set(split_managed_block(before)[1])} - {""}


def _parse_host_tag(line: str) -> str:
    """Return the host that a line of the managed block belongs to."""
    last = line.rpartition(" ")[2]
    return last.removeprefix("spark-ha:") if last.startswith("spark-ha:") else ""


def explain_ssh_failure(output: str, code: int | None) -> tuple[str, str]:
    """Return (reason, fix) for the output of the ssh client. A ``code`` of None means a timeout."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    low = output.lower()
    last = lines[-1] if lines else f"ssh exited with code {code}"
    if code is None:
        return "no answer in time", "check that the network and any firewall between the hosts allow ssh."
    other_key = "the host key differs from known_hosts. If the host was reinstalled, run the playbook site on all hosts."
    table: Mapping[str, str] = {
        "host key verification failed": other_key,
        "identification has changed": other_key,
        "permission denied": (
            "check AllowUsers in sshd_config, and that the home directory is not writable by others. After an address change, run the "
            "playbook site on all hosts. If the network translates addresses, set ssh_trust_extra_sources. With SELinux and a home on "
            "NFS, run: setsebool -P use_nfs_home_dirs 1"
        ),
        "could not resolve": "set names_manage_etc_hosts: true, or correct the DNS records.",
        "connection refused": "set ssh_trust_port to the port on which sshd listens.",
        "no route to host": "check that the network and any firewall between the hosts allow ssh.",
        "timed out": "check that the network and any firewall between the hosts allow ssh.",
        "account is not available": "the cluster user needs a login shell.",
        "nologin": "only root may log in. Check for /run/nologin and /etc/nologin.",
    }
    return last, next((fix for word, fix in table.items() if word in low), "try the same login by hand with ssh -v.")


def strip_connection_closed_notice(stderr: str) -> str:
    """Remove the "Connection closed" line that ssh prints after every command with a terminal."""
    return re.sub(r"(Shared c|C)onnection to \S+ closed\.", "", stderr)


def condense_ssh_output(said: str) -> str:
    """Return the output of ssh as one line, without the banner that precedes the details of a changed host key."""
    line = " ".join(said.split())
    return line[max(line.find("Offending "), 0) :] if "IDENTIFICATION HAS CHANGED" in line else line


def host_key_removal_command(said: str) -> str:
    """Return the command that removes a changed host key from known_hosts, or an empty string if ssh reported no changed key."""
    file = re.search(r"Offending .*?key in (.+?):\d+(?= |$)", said, re.MULTILINE)
    name = re.search(r"Host key for (\S+) has changed", said)
    return f"ssh-keygen -f {shlex.quote(file[1])} -R {shlex.quote(name[1])}" if file and name else ""
