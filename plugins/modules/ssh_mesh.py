#!/usr/bin/python
"""Log in from this host to peers with the real ssh client, as the cluster's scripts do."""

from __future__ import annotations

import os
import pwd
import random
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import logins
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.ssh_files import (
    explain_ssh_failure,
    mark_peers_sharing_exposed_key,
    parse_peers,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.user_files import (
    read_user_file,
    switch_effective_user,
    write_user_file,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.untrusted_files import subprocess_user_arguments

DOCUMENTATION = r"""
module: ssh_mesh
short_description: Verify passwordless ssh by logging in
description:
  - Runs C(ssh PEER true) as I(user), with BatchMode and StrictHostKeyChecking, so that neither a prompt nor an unknown host key can hide
    a fault. Fails if a login fails, and reports the peer and the reason.
  - M(spark_ha.standalone.ssh_peers) lists the peers whose keys have changed in a marker file. With I(peers_json), this module tests
    only those changes. It removes the marker file on success, and otherwise records the failed logins there for the next run.
options:
  user:
    description: User on both sides.
    type: str
    required: true
  me:
    description: The inventory name of this host.
    type: str
    required: true
  peers:
    description: Names to log in to, each with C(name) and C(port).
    type: list
    elements: dict
  peers_json:
    description: The output of the filter C(ssh_peers_json), instead of I(peers). The module then selects the logins.
    type: str
  force:
    description: With I(peers_json), verify as if the keys of every peer had changed.
    type: bool
    default: false
  timeout:
    description: The timeout of one login, in seconds.
    type: int
    default: 15
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
"""

EXAMPLES = r"""
- name: Verify two logins
  ssh_mesh:
    user: spark
    me: spark82
    peers: [{name: spark83, port: 22}, {name: localhost, port: 22}]
"""

RETURN = r"""
failures:
  description: Logins that failed, with C(peer), C(reason) and C(fix).
  returned: always
  type: list
logins:
  description: The number of logins that were tried.
  returned: always
  type: int
seconds:
  description: The duration of all logins.
  returned: always
  type: float
"""

OPTIONS = (
    "BatchMode=yes",
    "StrictHostKeyChecking=yes",
    "PreferredAuthentications=publickey",
    "UpdateHostKeys=no",
    "ControlPath=none",
    "ForwardAgent=no",
    "LogLevel=ERROR",
)

#: sshd drops connections at random when many clients log in at once (MaxStartups 10:30:100), so these errors are retried.
BUSY = ("kex_exchange_identification", "connection reset", "connection closed by", "banner exchange")
TRIES = 8


def try_ssh_login(account: pwd.struct_passwd, peer: logins.Login, timeout: int) -> tuple[str, int | None]:
    """Return the output and the exit code of ssh. The exit code is None after a timeout."""
    command = ["ssh", "-T", "-n", "-p", str(peer.port), "-o", f"ConnectTimeout={max(1, timeout - 2)}"]
    command += [part for option in OPTIONS for part in ("-o", option)]
    environment = {
        "HOME": account.pw_dir,
        "USER": account.pw_name,
        "LOGNAME": account.pw_name,
        "PATH": os.environ.get("PATH", ""),
        "LC_ALL": "C",
    }
    said: str = ""
    code: int | None = None
    for attempt in range(TRIES):
        try:
            done = subprocess.run(
                [*command, "--", peer.name, "true"],
                capture_output=True,
                text=True,
                timeout=timeout,
                check=False,
                env=environment,
                cwd="/",
                **subprocess_user_arguments(account),
            )
        except subprocess.TimeoutExpired as error:
            return str(error), None
        said, code = done.stderr or done.stdout, done.returncode
        if code == 0 or attempt == TRIES - 1 or not any(word in said.lower() for word in BUSY):
            break
        time.sleep(random.uniform(0.1, 0.3) * 2**attempt)  # noqa: S311 - the jitter is not security-relevant
    return said, code


def verify_logins(module: AnsibleModule, account: pwd.struct_passwd, targets: list[logins.Login]) -> list[dict[str, str]]:
    """Try the logins in parallel, and return the failures."""
    with ThreadPoolExecutor(max_workers=8) as pool:
        answers = list(pool.map(lambda target: try_ssh_login(account, target, module.params["timeout"]), targets))
    failures = []
    for target, (output, code) in zip(targets, answers, strict=True):
        if code != 0:
            reason, fix = explain_ssh_failure(output, code)
            failures.append({"host": target.host, "peer": target.name, "reason": reason, "fix": fix})
    return failures


def verify_pending_logins(module: AnsibleModule, account: pwd.struct_passwd) -> tuple[list[logins.Login], list[dict[str, str]]]:
    """Test the logins that are still unverified, and return the logins tried and the failures. Raises OSError.

    A marker file in ~/.ssh lists the peers whose keys changed or whose last login failed. It is removed once no peer remains.
    """
    marker = Path(account.pw_dir, ".ssh", logins.MARKER)
    with switch_effective_user(account):
        text = read_user_file(marker)
        peers = mark_peers_sharing_exposed_key(
            parse_peers(module.params["peers_json"]), read_user_file(marker.with_name("authorized_keys"))
        )
    if not text and not module.params["force"]:
        return [], []
    pending = logins.parse_pending_logins(text, peers)
    if module.params["force"]:
        pending = logins.Pending(frozenset(peer.host for peer in peers), pending.failed)
    targets = logins.select_test_logins(peers, module.params["me"], pending)
    failures = verify_logins(module, account, targets)
    remaining = logins.logins_to_retry(peers, pending, [failure["host"] for failure in failures])
    if not module.check_mode:
        with switch_effective_user(account):
            if remaining:
                write_user_file(marker, remaining.to_json())
            else:
                marker.unlink(missing_ok=True)
    return targets, failures


def main() -> None:
    """Log in to the peers, and report the failures."""
    module = AnsibleModule(
        argument_spec={
            "user": {"type": "str", "required": True},
            "me": {"type": "str", "required": True},
            "peers": {
                "type": "list",
                "elements": "dict",
                "options": {"name": {"type": "str", "required": True}, "port": {"type": "int", "default": 22}},
            },
            # The value is not secret, but it can be a megabyte long. no_log keeps it out of the systemd journal and the task result.
            "peers_json": {"type": "str", "no_log": True},
            "force": {"type": "bool", "default": False},
            "timeout": {"type": "int", "default": 15},
        },
        required_one_of=[("peers", "peers_json")],
        mutually_exclusive=[("peers", "peers_json")],
        supports_check_mode=True,
    )
    user, me = module.params["user"], module.params["me"]
    if not shutil.which("ssh"):
        module.fail_json(msg=f"{me} has no ssh client. Install openssh-client.", failures=[])
    try:
        account = pwd.getpwnam(user)
    except KeyError:
        module.fail_json(
            msg=f"The user {user} (spark_user) does not exist on {me}. Run the playbook site without --tags to create it.", failures=[]
        )
    begin = time.monotonic()
    if module.params["peers_json"]:
        try:
            targets, failures = verify_pending_logins(module, account)
        except (OSError, UnicodeDecodeError) as error:
            module.fail_json(msg=f"{user} cannot update ~/.ssh/{logins.MARKER}: {error}. Check its owner and mode.", failures=[])
    else:
        targets = [logins.Login(peer["name"], peer["name"], peer["port"]) for peer in module.params["peers"]]
        failures = verify_logins(module, account, targets)
    result = {"changed": False, "failures": failures, "logins": len(targets), "seconds": round(time.monotonic() - begin, 2)}
    if failures:
        lines = [f"{user}@{me} -> {user}@{item['peer']}: {item['reason']}\n   Fix: {item['fix']}" for item in failures]
        module.fail_json(msg=f"{len(failures)} of {len(targets)} passwordless logins failed.\n" + "\n".join(lines), **result)
    module.exit_json(**result)


if __name__ == "__main__":
    main()
