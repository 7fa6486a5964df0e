"""Check whether a master that reports STANDBY can take over. A master also reports STANDBY while it is outside the election."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Sequence
from http import HTTPStatus

from ..probes import pages
from .safety import standby_election_problem

#: The latchkeeper's own ZooKeeper timeouts are much shorter than this limit.
LATCHKEEPER_TIMEOUT_S = 30.0


def find_takeover_problem(endpoint: str, timeout_s: float, latchkeeper: Sequence[str] = (), local: bool = True) -> str:
    """Return why the standby with this web UI endpoint cannot take over, or "" if it can.

    latchkeeper: the command of this host's latchkeeper, which lists the latches of Apache masters. local: the standby runs on this host.
    """
    try:
        response = pages.get_with_host_credentials(endpoint, "/readyz", timeout_s, send_token=False)
    except pages.PageError as error:
        return str(error)
    if response.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        return f"{response.url} returned HTTP {response.status}, so the master is not in the election"
    # Only sparkd responds with JSON, because an Apache master has no such route.
    if response.body.startswith(b"{") or not latchkeeper:
        return ""
    try:
        done = subprocess.run([*latchkeeper, "status", "--json"], capture_output=True, timeout=LATCHKEEPER_TIMEOUT_S, check=False)
        return standby_election_problem(json.loads(done.stdout), local)
    except subprocess.TimeoutExpired:
        return f"the latchkeeper did not list the latches within {LATCHKEEPER_TIMEOUT_S:g} s"
    except (OSError, ValueError):
        # The latches are unknown if the latchkeeper is not installed.
        # Stored by 0.6.0 or earlier: a configuration file of the latchkeeper that this user may be unable to read.
        return ""
