#!/usr/bin/python
# Apache License 2.0 (see LICENSE)
"""Query the state of a ZooKeeper server, and wait until it is serving."""

from __future__ import annotations

import time
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.probes import fourletter

DOCUMENTATION = r"""
module: zookeeper_health
short_description: Query the state of a ZooKeeper server, and wait until it is serving
description:
  - Sends the commands srvr and mntr. Run it on each member, and combine the results with the filter C(zookeeper_verdict).
  - A server that reports a mode is part of the quorum and has the leader's data. A server outside a quorum gets the state C(down) and
    a reason, and does not fail the module.
options:
  host:
    description: Name or address of the server, from this host.
    type: str
    default: 127.0.0.1
  port:
    description: Client port.
    type: int
    default: 2181
  timeout:
    description: Seconds to wait until the server is healthy. 0 queries the server once.
    type: float
    default: 0
  followers:
    description: Number of synchronized followers that a leader needs to be healthy. Ignored for other servers.
    type: int
    default: 0
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: The module only reads.
    support: full
"""

EXAMPLES = r"""
- name: Wait until each member serves and the leader has all followers in sync
  zookeeper_health:
    port: 2181
    timeout: 60
    followers: 2
  register: __zookeeper_health
"""

RETURN = r"""
state:
  description: One of standalone, leader, follower, observer, read-only, down.
  type: str
  returned: always
healthy:
  description: Whether the server is serving and, if it is the leader, has enough synchronized followers.
  type: bool
  returned: always
why:
  description: The reason why the server is not healthy.
  type: str
  returned: always
epoch:
  description: Election epoch of the server's last transaction.
  type: int
  returned: when the server is serving
zxid:
  description: Id of the server's last transaction, in hexadecimal.
  type: str
  returned: when the server is serving
synced_followers:
  description: Number of followers in sync with a leader, excluding the leader. 0 for other servers.
  type: int
  returned: always
followers:
  description: Followers and observers connected to a leader; 0 for others.
  type: int
  returned: always
version:
  description: Version of the server.
  type: str
  returned: when the server is serving
seconds:
  description: Duration of the queries, including the wait.
  type: float
  returned: always
"""

POLL_S = 0.25
ASK_TIMEOUT_S = 2.0


def query_server_health(host: str, port: int, followers: int) -> dict[str, Any]:
    """Query the server once and return its state."""
    down: dict[str, Any] = {"state": "down", "healthy": False, "synced_followers": 0, "followers": 0}
    try:
        server = fourletter.query_srvr(host, port, ASK_TIMEOUT_S)
        monitor = fourletter.query_mntr(host, port, ASK_TIMEOUT_S)
    except fourletter.FourLetterError as error:
        return {**down, "why": str(error)}
    synced = monitor.synced_followers or 0
    short = server.mode == "leader" and synced < followers
    return {
        "state": server.mode,
        "healthy": not short,
        "why": f"it is the leader, but only {synced} of {followers} followers are in sync" if short else "",
        "epoch": server.epoch,
        "zxid": f"0x{server.zxid:x}",
        "synced_followers": synced,
        "followers": monitor.learners or 0,
        "version": server.version,
    }


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "host": {"type": "str", "default": "127.0.0.1"},
            "port": {"type": "int", "default": 2181},
            "timeout": {"type": "float", "default": 0.0},
            "followers": {"type": "int", "default": 0},
        },
        supports_check_mode=True,
    )
    params = module.params
    started = time.monotonic()
    while True:
        seen = query_server_health(params["host"], params["port"], params["followers"])
        if seen["healthy"] or time.monotonic() - started >= params["timeout"]:
            break
        time.sleep(POLL_S)
    module.exit_json(changed=False, seconds=round(time.monotonic() - started, 2), **seen)


if __name__ == "__main__":
    main()
