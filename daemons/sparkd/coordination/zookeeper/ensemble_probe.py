"""Probe an ensemble to detect data loss, and to verify that all configured servers belong to one ensemble. All calls block.

A ZooKeeper server rejects a client that has seen a higher transaction id (zxid) than the server has
(ZooKeeperServer.processConnectRequest). The server closes the connection without an error, and kazoo tries the next server. After a total
data loss, every server rejects the client, and kazoo retries forever.

To detect this case, this module opens a new session on each server and queries the server's zxid. If all zxids are lower than the last
zxid that this master saw, the ensemble has lost data.

One wrong address could point to another ensemble or to a standalone server. Every decision therefore needs responses from a majority.
"""

from __future__ import annotations

import ssl
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

from . import minimal_client
from .kazoo_patches import USER

T = TypeVar("T")

#: Session timeout in seconds for the probes. If a probe fails to close its session, the short timeout makes the session expire soon.
SESSION_S = 4.0
#: Timeout in seconds for a server's response.
RESPONSE_TIMEOUT_S = 3.0


def _query_all_servers(hosts: str, secret: str, tls: ssl.SSLContext | None, query: Callable[[minimal_client.Session], T]) -> list[T | str]:
    """Run a query on every server in parallel. Return each server's result, or an error message."""

    def query_server(address: tuple[str, int]) -> T | str:
        host, port = address
        try:
            session = minimal_client.Session(host, port, SESSION_S, secret, USER, time.monotonic() + RESPONSE_TIMEOUT_S, tls)
            try:
                return query(session)
            finally:
                session.close()
        except minimal_client.Denied:
            return f"{host}:{port} denies access"
        except minimal_client.Lost as error:
            return f"{host}:{port}: {error}"

    servers = minimal_client.shuffled_server_addresses(hosts)
    with ThreadPoolExecutor(len(servers)) as pool:
        return list(pool.map(query_server, servers))


def _describe_missing_majority(responses: Sequence[object]) -> str:
    """Return a message that lists the failed servers if no majority responded, otherwise an empty string."""
    failures = [one for one in responses if isinstance(one, str)]
    return (
        f"only {len(responses) - len(failures)} of {len(responses)} servers responded ({'; '.join(failures)})"
        if 2 * len(failures) >= len(responses)
        else ""
    )


def query_latest_zxids(hosts: str, secret: str, tls: ssl.SSLContext | None = None) -> list[int | str]:
    """Return the latest zxid as reported by each server, or an error message for a server that did not respond."""
    return _query_all_servers(hosts, secret, tls, minimal_client.Session.query_latest_zxid)


def detect_data_loss(seen: int, responses: Sequence[int | str]) -> tuple[bool, str]:
    """Return (lost, reason), where `lost` is True if the ensemble has lost data.

    `seen` is the highest transaction id (zxid) that this client has seen. Data was lost if every responding server reports a lower zxid.
    If no majority responded, `lost` is False and `reason` lists the servers that failed.
    """
    answers = [one for one in responses if isinstance(one, int)]
    if not answers or max(answers) >= seen:
        return False, ""
    reason = _describe_missing_majority(responses)
    return not reason, reason


def probe_for_ensemble_mismatch(hosts: str, path: str, secret: str, tls: ssl.SSLContext | None = None) -> str:
    """Verify that the configured servers form one ensemble. Return "" if they do, otherwise the reason.

    A majority of the servers must respond, and all responses must agree on when the znode `path` was created.
    """
    return describe_server_disagreement(_query_all_servers(hosts, secret, tls, lambda session: session.read_creation_zxid_and_time(path)))


def describe_server_disagreement(responses: Sequence[tuple[int, int] | str | None]) -> str:
    """Return "" if a majority responded and the responses agree, otherwise the reason. None means that a server lacks the node."""
    if len({one for one in responses if isinstance(one, tuple)}) > 1:
        return "the configured servers do not belong to one ensemble: they hold different data"
    return _describe_missing_majority(responses)
