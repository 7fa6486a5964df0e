"""Compute how a client outside the cluster's network connects to the masters. No I/O."""

import re
import shlex
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple


class Master(NamedTuple):
    """A master's inventory name, its endpoints inside the cluster, and its ssh login."""

    host: str
    rest: str
    web: str
    ssh_host: str
    ssh_port: str = ""
    ssh_user: str = ""


def build_master_routes(masters: Sequence[Master], route: str, addresses: Mapping[str, Any], first_port: int) -> dict[str, Any]:
    """Return SPARKD_CONNECT_TO (``connect_to``), the web UIs' endpoints (``web``) and the ssh commands (``tunnels``). Raises ValueError."""
    if unknown := set(addresses) - {master.host for master in masters}:
        raise ValueError(f"client_addresses names {', '.join(sorted(map(str, unknown)))}. Use only hosts of the group spark_masters.")
    if route == "direct":
        return {"connect_to": "", "web": [master.web for master in masters], "tunnels": []}
    if route == "tunnel" and not 0 < first_port <= 65536 - 2 * len(masters):
        raise ValueError(f"client_tunnel_port is {first_port}. Set it to a port from 1 to {65536 - 2 * len(masters)}.")
    pairs, pages, tunnels = [], [], []
    # The masters are sorted, so that reordering the inventory changes no tunnel's port.
    for index, master in enumerate(sorted(masters)):
        if route == "tunnel":
            rest, web = (f"127.0.0.1:{first_port + 2 * index + offset}" for offset in (0, 1))
            forwards = ["-L", f"{rest}:{master.rest}", "-L", f"{web}:{master.web}"]
            login = [*(["-p", master.ssh_port] if master.ssh_port else []), *(["-l", master.ssh_user] if master.ssh_user else [])]
            tunnels.append(shlex.join(["ssh", "-fN", "-o", "ExitOnForwardFailure=yes", *forwards, *login, master.ssh_host]))
        else:
            host, port = _parse_public_address(master, str(addresses.get(master.host, master.ssh_host)))
            rest, web = f"{host}:{port or master.rest.rpartition(':')[2]}", f"{host}:{master.web.rpartition(':')[2]}"
        pairs.append(f"{master.rest}={rest}")
        pages.append(web)
    return {"connect_to": ",".join(pairs), "web": pages, "tunnels": tunnels}


def _parse_public_address(master: Master, text: str) -> tuple[str, str]:
    bracketed = f"[{text}]" if text.count(":") > 1 and "[" not in text else text
    found = re.fullmatch(r"([\w.-]+|\[[0-9A-Fa-f:.]+\])(?::(\d+))?", bracketed, re.ASCII)
    if not found or not 0 < int(found[2] or 1) < 65536:
        raise ValueError(f"The public address of {master.host} is '{text}'. Set it to HOST or HOST:PORT in client_addresses.")
    return found[1], found[2] or ""
