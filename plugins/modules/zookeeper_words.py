#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Check that an external ZooKeeper ensemble is reachable from this host and allows the four-letter command `cons`.

Fast failover uses `cons` to find a dead master's ZooKeeper session, and then removes that master's leader election node (fencing).
"""

from __future__ import annotations

import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.probes import fourletter, pages

DOCUMENTATION = r"""
module: zookeeper_words
short_description: Check that an external ZooKeeper ensemble is reachable and allows the command that fencing needs
description:
  - Fails if no server in the connect string responds, or if a responding server does not allow the four-letter command C(cons).
  - By default ZooKeeper allows only C(srvr), which is not enough to identify the session that owns a master's leader election node.
options:
  connect:
    description: Connect string of the ensemble; a chroot is ignored.
    type: str
    required: true
  sessions:
    description: Whether the servers must allow C(cons).
    type: bool
    default: true
  require_tls:
    description: Whether a server without TLS counts as not responding.
    type: bool
    default: false
  handshake_only:
    description: Only check that a server responds to a TLS handshake. This check needs no certificate on the host.
    type: bool
    default: false
  timeout_s:
    description: Timeout for each server, in seconds.
    type: float
    default: 5
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: The module only reads.
    support: full
"""

EXAMPLES = r"""
- name: Check that the external ensemble allows cons
  zookeeper_words:
    connect: "{{ zookeeper_external }}"
"""

RETURN = r"""
silent:
  description: The error of each server that did not respond.
  type: dict
  returned: always
"""

#: The first byte of a TLS record that contains a handshake message.
TLS_HANDSHAKE_RECORD = b"\x16"


def probe_cons_command(server: str, timeout_s: float, require_tls: bool = False) -> tuple[bool, str]:
    """Send cons to a server. Return whether the server was reached, and the error, which is empty on success."""
    try:
        if require_tls and not fourletter.can_connect_with_tls(*pages.split_endpoint(server), timeout_s):
            return False, f"{server} does not use TLS; name its secureClientPort, or set zookeeper_tls: false"
        fourletter.cons(*pages.split_endpoint(server), timeout_s)
    except fourletter.NotAllowed as error:
        return True, str(error)
    except (fourletter.FourLetterError, pages.PageError) as error:
        return False, str(error)
    return True, ""


def probe_tls_handshake(server: str, timeout_s: float) -> tuple[bool, str]:
    """Send a TLS ClientHello. Return whether the server responded with TLS, and the error, which is empty on success.

    The handshake is not completed, because the server may require a client certificate that this host does not have yet.
    """
    hello, response = ssl.MemoryBIO(), b""
    try:
        host, port = pages.split_endpoint(server)
        with suppress(ssl.SSLWantReadError):
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), hello, server_hostname=host).do_handshake()
        # A ZooKeeper server without TLS closes or resets the connection.
        with socket.create_connection((host, port), timeout_s) as connection, suppress(ConnectionError):
            connection.sendall(hello.read())
            response = connection.recv(1)
    except (OSError, pages.PageError) as error:
        return False, f"{server}: {error}"
    return (True, "") if response == TLS_HANDSHAKE_RECORD else (False, f"{server} does not use TLS")


def tls_handshake_problem(answers: dict[str, tuple[bool, str]]) -> str:
    """Return an error if no server uses TLS, or an empty string. ``answers`` has the result of `probe_tls_handshake` by server."""
    if any(reached for reached, _ in answers.values()):
        return ""
    return (
        f"zookeeper_tls is true, but no server in zookeeper_external responds to a TLS handshake "
        f"({'; '.join(why for _, why in answers.values())}). This run has stopped no service. If the servers are down, start them. "
        "If TLS uses another port, run site.yml twice, because one run cannot change both the security settings and the port. First run "
        "it with zookeeper_tls: false and the current port. Then run it with zookeeper_tls: true and the ensemble's secureClientPort in "
        "zookeeper_external."
    )


def ensemble_access_problem(answers: dict[str, tuple[bool, str]], sessions: bool) -> str:
    """Return why the masters cannot use the ensemble, or an empty string if they can.

    ``answers`` has the result of `probe_cons_command` by server.
    """
    if not any(reached for reached, _ in answers.values()):
        reasons = "; ".join(why for _, why in answers.values())
        return (
            f"zookeeper_external: no server is serving requests from this host ({reasons}). Correct the variable, start the ensemble, "
            "or open its client port to the masters."
        )
    restricted = [server for server, (reached, why) in answers.items() if reached and why]
    if sessions and restricted:
        return (
            f"zookeeper_external: {', '.join(restricted)} does not allow the four-letter command cons, which is needed to identify a dead "
            "master's latch. Add cons to its 4lw.commands.whitelist (and srvr and mntr for the status report), or set "
            "spark_master_fencing: false, in which case every failover waits for the session timeout."
        )
    return ""


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "connect": {"type": "str", "required": True},
            "sessions": {"type": "bool", "default": True},
            "require_tls": {"type": "bool", "default": False},
            "handshake_only": {"type": "bool", "default": False},
            "timeout_s": {"type": "float", "default": 5.0},
        },
        supports_check_mode=True,
    )
    servers = [server.strip() for server in module.params["connect"].partition("/")[0].split(",") if server.strip()]
    handshake_only = module.params["handshake_only"]
    probe = partial(probe_tls_handshake) if handshake_only else partial(probe_cons_command, require_tls=module.params["require_tls"])
    query = partial(probe, timeout_s=module.params["timeout_s"])
    with ThreadPoolExecutor(max_workers=max(1, len(servers))) as pool:
        answers = dict(zip(servers, pool.map(query, servers), strict=True))
    problem = tls_handshake_problem(answers) if handshake_only else ensemble_access_problem(answers, module.params["sessions"])
    silent = {server: why for server, (reached, why) in answers.items() if not reached}
    if problem:
        module.fail_json(msg=problem, silent=silent)
    module.exit_json(changed=False, silent=silent)


if __name__ == "__main__":
    main()
