"""Select the ssh test logins to run after authorized_keys or known_hosts has changed. This module does no I/O."""

from __future__ import annotations

import json
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from .ssh_files import Peer, accepts_client_key

#: A marker file in ~/.ssh. It is created before authorized_keys or known_hosts changes, and removed when the test logins succeed.
MARKER = "spark-ha-unverified"
#: The number of host names that a message lists.
LISTED_HOSTS = 5


@dataclass(frozen=True)
class Pending:
    """The content of the marker file: the peers whose keys changed, and the peers to which a login failed."""

    changed: frozenset[str] = frozenset()
    failed: frozenset[str] = frozenset()

    def to_json(self) -> str:
        """Return the text of the marker file."""
        return json.dumps({"changed": sorted(self.changed), "failed": sorted(self.failed)}) + "\n"


@dataclass(frozen=True)
class Login:
    """A login to the inventory host ``host`` under the name ``name``."""

    host: str
    name: str
    port: int


def parse_pending_logins(text: str, peers: Sequence[Peer]) -> Pending:
    """Parse the marker file. An empty text lists no peer, and a corrupt text counts as a change of every peer."""
    if not text:
        return Pending()
    try:
        content = json.loads(text)
        return Pending(frozenset(content["changed"]), frozenset(content["failed"]))
    except (ValueError, KeyError, TypeError):
        return Pending(frozenset(peer.host for peer in peers))


def select_test_logins(peers: Sequence[Peer], me: str, pending: Pending) -> list[Login]:
    """Return the logins that the host ``me`` must try.

    Every host logs in to itself, to one peer whose keys changed, and to each peer whose login failed earlier. A master logs in to every
    changed peer, because start-all.sh needs those logins. The total number of logins grows only linearly with the number of hosts.
    Peers that do not accept this host's key are left out.
    """
    index = next(number for number, peer in enumerate(peers) if peer.host == me)
    own = peers[index]
    others = [peer for peer in (*peers[index + 1 :], *peers[:index]) if peer.in_run and accepts_client_key(peer, own)]
    changed = [peer.host for peer in others if peer.host in pending.changed]
    # Choose which changed peer to test. If this host's own keys changed, take the next changed peer in the list. Otherwise choose by this
    # host's index, which spreads the logins over the peers. sshd limits the number of simultaneous logins.
    pick = index % len(changed) if changed and me not in pending.changed else 0
    wanted = pending.failed.union(changed if own.master else changed[pick : pick + 1])
    targets = [own, *(peer for peer in others if peer.host in wanted)]
    return [Login(me, "localhost", own.port), *(Login(peer.host, peer.address, peer.port) for peer in targets)]


def logins_to_retry(peers: Sequence[Peer], pending: Pending, failed: Collection[str]) -> Pending | None:
    """Return the failed logins that the next run must retry, or None. Earlier failures for peers outside this run are kept."""
    postponed = {peer.host for peer in peers if not peer.in_run and peer.host in pending.failed}
    hosts = frozenset({*failed, *postponed})
    return Pending(failed=hosts) if hosts else None


def peers_without_key_exchange(peers: Sequence[Peer], authorized: Collection[str]) -> list[str]:
    """Return the peers that are not in this playbook run and have never exchanged ssh keys with this host."""
    return [peer.host for peer in peers if not peer.in_run and peer.host not in authorized]


def is_isolated_from_masters(peers: Sequence[Peer], unknown: Collection[str]) -> bool:
    """Return whether this host has exchanged keys with none of the masters."""
    masters = [peer.host for peer in peers if peer.master]
    return bool(masters) and all(host in unknown for host in masters)


def describe_missing_key_exchange(unknown: Sequence[str], isolated_host: str = "") -> str:
    """Return the message about peers that have not exchanged keys with the hosts of this run."""
    more = f" and {len(unknown) - LISTED_HOSTS} more" if len(unknown) > LISTED_HOSTS else ""
    return (
        f"{isolated_host or 'A host in this run'} has not exchanged names and ssh keys with these hosts, which are not in this run: "
        f"{', '.join(unknown[:LISTED_HOSTS])}{more}. To add a worker, run ansible-playbook playbooks/add_workers.yml "
        f"-e new_workers={isolated_host or 'HOST'}. To add any other host, run ansible-playbook site.yml without --limit."
    )
