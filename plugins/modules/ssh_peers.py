#!/usr/bin/python
"""Write the cluster's keys into a user's authorized_keys and known_hosts."""

from __future__ import annotations

import json
import pwd
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import logins, ssh_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.user_files import (
    read_user_file,
    switch_effective_user,
    write_user_file,
)

DOCUMENTATION = r"""
module: ssh_peers
short_description: Establish ssh trust for one user between all hosts of a cluster
description:
  - Maintains a marked block in the user's C(authorized_keys), C(known_hosts) and, if an sshd does not listen on port 22, C(config).
    Lines outside the blocks are preserved.
  - If this run has no keys for a peer, the peer's existing lines are kept. The lines of a peer that is no longer listed are removed.
  - A host that I(peers_json) does not mark as exposed accepts no key of an exposed peer, and removes the existing line of such a peer.
  - Before it changes a file, the module writes the marker file C(~/.ssh/spark-ha-unverified). M(spark_ha.standalone.ssh_mesh) removes it.
options:
  user:
    description: The user.
    type: str
    required: true
  me:
    description: The inventory name of this host. Its host keys also apply to localhost.
    type: str
    required: true
  peers:
    description: Every host with C(host), C(names), C(port), C(key) and C(host_keys).
    type: list
    elements: dict
  peers_json:
    description: The output of the filter C(ssh_peers_json), instead of I(peers). Ansible handles a string faster than a list.
    type: str
  require_master:
    description: With I(peers_json), fail if this host has exchanged keys with none of the masters, as after C(--limit NEW_HOST).
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
  diff_mode: {support: full}
"""

EXAMPLES = r"""
- name: Authorize the keys of all cluster hosts
  ssh_peers:
    user: spark
    me: spark82
    peers:
      - {host: spark82, names: [spark82, 192.168.88.82], port: 22, key: ssh-ed25519 AAAA..., host_keys: [ssh-ed25519 AAAA...]}
"""

RETURN = r"""
files:
  description: The files that were written, or that would be written in check mode.
  returned: always
  type: list
unverified:
  description: Whether the trust files have changed since the last successful verification.
  returned: always
  type: bool
notice:
  description: A message about peers outside this run that have not exchanged keys with this host. Empty if there are none.
  returned: always
  type: str
"""

FILES = ("authorized_keys", "known_hosts", "config")


def main() -> None:
    """Render the trust files, and write the ones that differ."""
    module = AnsibleModule(
        argument_spec={
            "user": {"type": "str", "required": True},
            "me": {"type": "str", "required": True},
            "peers": {
                "type": "list",
                "elements": "dict",
                "options": {
                    "host": {"type": "str", "required": True},
                    "names": {"type": "list", "elements": "str", "required": True},
                    "port": {"type": "int", "default": 22},
                    "key": {"type": "str", "default": "", "no_log": False},
                    "host_keys": {"type": "list", "elements": "str", "default": [], "no_log": False},
                },
            },
            # The value is not secret, but it can be a megabyte long. no_log keeps it out of the systemd journal and the task result.
            "peers_json": {"type": "str", "no_log": True},
            "require_master": {"type": "bool", "default": False},
        },
        required_one_of=[("peers", "peers_json")],
        mutually_exclusive=[("peers", "peers_json")],
        supports_check_mode=True,
    )
    name, me = module.params["user"], module.params["me"]
    peers = ssh_files.parse_peers(module.params["peers_json"] or json.dumps(module.params["peers"]))
    if not any(peer.host == me and peer.host_keys for peer in peers):
        module.fail_json(msg=f"No host key of {me} is known. Gather facts (subset min). If /etc/ssh has no host keys, run ssh-keygen -A.")
    try:
        owner = pwd.getpwnam(name)
    except KeyError:
        if module.check_mode:
            exit_with_peer_report(
                module, peers, dict.fromkeys(FILES, ""), changed=True, files=["authorized_keys", "known_hosts"], unverified=True
            )
        module.fail_json(msg=f"The user {name} (spark_user) does not exist. Run the playbook site without --tags to create it.")
    folder = Path(owner.pw_dir, ".ssh")
    try:
        with switch_effective_user(owner):
            before = {file: read_user_file(folder / file) for file in FILES}
            peers = ssh_files.mark_peers_sharing_exposed_key(peers, before["authorized_keys"])
            after = {
                "authorized_keys": ssh_files.render_authorized_keys(
                    before["authorized_keys"], ssh_files.peers_with_accepted_keys(peers, me)
                ),
                "known_hosts": ssh_files.render_known_hosts(before["known_hosts"], peers, me),
                "config": ssh_files.render_client_config(before["config"], peers),
            }
            changed = [file for file in FILES if after[file] != before[file]]
            marker = read_user_file(folder / logins.MARKER)
            if changed and not module.check_mode:
                pending = logins.parse_pending_logins(marker, peers)
                hosts = pending.changed.union(*(ssh_files.hosts_with_changed_lines(before[file], after[file]) for file in changed))
                # The marker file lists the peers that the module ssh_mesh must test by logging in. Write it before changing the keys.
                # If this run is interrupted, the next run then still tests the new keys.
                write_user_file(folder / logins.MARKER, logins.Pending(hosts, pending.failed).to_json())
                for file in changed:
                    write_user_file(folder / file, after[file])
    except (OSError, UnicodeDecodeError) as error:
        module.fail_json(msg=f"{name} (spark_user) cannot update the files in {folder}: {error}. Check their owner and mode.")
    # Return the files' content only with --diff, because it is large in a large cluster.
    diffs = [
        {"before": before[file], "after": after[file], "before_header": str(folder / file), "after_header": str(folder / file)}
        for file in (changed if module._diff else ())
    ]
    exit_with_peer_report(module, peers, after, changed=bool(changed), files=changed, diff=diffs, unverified=bool(changed or marker))


def exit_with_peer_report(module: AnsibleModule, peers: list[ssh_files.Peer], texts: dict[str, str], **result: object) -> None:
    """Exit with the result, and report the peers that have not exchanged keys with this host."""
    me = module.params["me"]
    # known_hosts lists all peers, whereas authorized_keys lists only the accepted peers.
    unknown = logins.peers_without_key_exchange(peers, ssh_files.hosts_in_managed_block(texts["known_hosts"]))
    if module.params["require_master"] and logins.is_isolated_from_masters(peers, unknown):
        module.fail_json(msg=logins.describe_missing_key_exchange(unknown, me), **result)
    unauthorized = logins.peers_without_key_exchange(
        ssh_files.peers_with_accepted_keys(peers, me), ssh_files.hosts_in_managed_block(texts["authorized_keys"])
    )
    unknown = list(dict.fromkeys([*unknown, *unauthorized]))
    module.exit_json(notice=logins.describe_missing_key_exchange(unknown) if unknown else "", **result)


if __name__ == "__main__":
    main()
