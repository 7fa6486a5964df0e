"""Record the order of each secret's values, and find the newest value when hosts disagree. No I/O.

Each master keeps a history: for each secret, the fingerprint and the version of every value that it has had. A version is normally the
Unix time in ms of the change. A value is newer than another only if a history has both, so a wrong clock cannot undo a rotation.
Every host also keeps the current versions without the fingerprints. They reveal a change that all reachable masters have missed.
"""

import contextlib
import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from ....module_utils.install.access.secret_versions import ROTATING, TITLES, parse_versions, rotation_target_version
from ....module_utils.sparkd.config.values import parse_token_key
from ....module_utils.sparkd.core import codec, retired_keys, revocations
from . import revoked_access

#: The result of the module sparkd_secrets for one host.
type Secrets = Mapping[str, str]

REMEDIES = {
    "cluster": "replace the secret with ansible-playbook site.yml -e sparkd_rotate=cluster, or set sparkd_cluster_secret",
    "rest": "replace the key with ansible-playbook site.yml -e sparkd_rotate=rest -e sparkd_rest_overlap_s=0, or set sparkd_rest_key",
    "zookeeper": "set sparkd_zookeeper_secret to the content of the leader's zookeeper.secret",
    "spark": "replace the secret with ansible-playbook site.yml -e sparkd_rotate=spark, or set spark_auth_secret",
    "admin": "set spark_admin_password",
}
#: The file that lists the other valid values of a secret. That file is outdated whenever the secret is outdated.
COMPANIONS = {"rest": "rest_keys", "cluster": "cluster_accepted"}


def fingerprint(name: str, value: str) -> str:
    """Return the id of a secret's value. A signing key has the id that the masters compute."""
    raw = value.strip().encode()
    if name == "rest":
        with contextlib.suppress(ValueError):  # Preflight and the masters report an invalid key.
            raw = parse_token_key(value)
    return str(revocations.fingerprint(raw))


def previous_key_expiry_times(secrets: Secrets) -> dict[str, int] | None:
    """Return the expiry time of each previous key in rest.keys, or None if an interrupted run has left that file with another key."""
    lines = secrets.get("rest_keys", "").splitlines()
    if lines[:1] != [secrets.get("rest")]:
        return None
    return {key: int(end_s) for key, _, end_s in (line.partition(" ") for line in lines[1:]) if end_s.isdecimal()}


@dataclass(frozen=True)
class HostValue:
    """One host's value of a secret. `history` has versions by fingerprint, and `recorded` is false if it does not come from a file."""

    host: str
    id: str
    history: Mapping[str, int]
    recorded: bool

    @classmethod
    def from_host_secrets(cls, host: str, name: str, secrets: Secrets) -> HostValue:
        """Return a host's value. Stored by 0.5.0 or earlier: a value that the history lacks, which follows all recorded values."""
        try:
            history = {key: int(version) for key, version in json.loads(secrets["history"])[name].items()}
        except KeyError, ValueError, TypeError, AttributeError:
            history = {}
        recorded = bool(history)
        if name == "rest":
            for key in previous_key_expiry_times(secrets) or ():
                history.setdefault(fingerprint(name, key), 0)
        value_id = fingerprint(name, secrets[name])
        history.setdefault(value_id, max(history.values(), default=-1) + 1)
        return cls(host, value_id, history, recorded)

    @property
    def value_version(self) -> int:
        """The version of the value."""
        return self.history[self.id]

    def is_newer_than(self, other: HostValue) -> bool:
        """Return whether this value has replaced the other value, and the other value was not installed again later."""
        return other.id in self.history and self.history[other.id] < self.value_version and other.value_version <= self.value_version


@dataclass(frozen=True)
class Comparison:
    """The result of comparing one secret between hosts.

    newest: the fingerprint of the current value. It is empty if no host has the secret, or if there is a `problem`.
    history: the hosts' merged history. highest: the highest version in any record.
    """

    newest: str
    history: Mapping[str, int]
    highest: int
    problem: str = ""

    def history_with_current_value(self, value_id: str, now_ms: int) -> dict[str, int]:
        """Return the history in which a value is the current one. The result for an unchanged secret does not depend on the time."""
        if value_id != self.newest:
            return {**self.history, value_id: max(now_ms, self.highest + 1)}
        above_others = [version + 1 for other, version in self.history.items() if other != value_id]
        return {**self.history, value_id: max([self.highest, *above_others])}


@dataclass(frozen=True)
class Deployed:
    """The secrets and the text of the versions file by host, the masters that cannot be reached, and a backup's revocations."""

    secrets: Mapping[str, Secrets]
    versions: Mapping[str, str]
    unreachable: Sequence[str] = ()
    imported: str = ""

    def compare_across_hosts(self, name: str) -> Comparison:
        """Find the current value of a secret."""
        values = [HostValue.from_host_secrets(host, name, secrets) for host, secrets in self.secrets.items() if secrets.get(name)]
        history: dict[str, int] = {}
        for value in values:
            for value_id, version in value.history.items():
                history[value_id] = max(version, history.get(value_id, 0))
        received = {host: parse_versions(text).get(name, 0) for host, text in self.versions.items()}
        highest = max([0, *history.values(), *received.values()])
        if not values:
            return Comparison("", history, highest)

        candidates = [value for value in values if all(other.id == value.id or value.is_newer_than(other) for other in values)]
        if len({value.id for value in candidates}) != 1:
            problem = f"{TITLES[name]} differs between {_format_hosts_by_value(values)}, and no record shows which value is newer"
            return Comparison("", history, highest, problem)

        newest = max(candidates, key=lambda value: value.value_version)
        sources = [value.host for value in values if max(value.history.values()) > newest.value_version]
        # Stored by 0.5.0 or earlier: a reinstalled master without a history, although its secrets are current.
        if newest.recorded or self.unreachable:
            sources += [host for host, version in received.items() if version > newest.value_version]
        if name in ("rest", "cluster") and self._is_retired(newest):
            sources.append("the state store")
        if sources:
            problem = f"{TITLES[name]} on {newest.host} is outdated according to {sources[0]}, and no reachable master has the newer value"
            return Comparison("", history, highest, problem)
        return Comparison(newest.id, history, highest)

    def _is_retired(self, key: HostValue) -> bool:
        stored = revoked_access.parse_revocations(self.imported, *(secrets.get("revocations", "") for secrets in self.secrets.values()))
        return key.id in retired_keys.key_expiry_times(stored.values(), [retired_keys.SigningKey(key.id, key.value_version)])

    def describe_conflicts(self, replaced: Collection[str] = ()) -> str:
        """Return why the current secrets are unknown, or an empty string. The secrets in `replaced` get a new value in any case."""
        lines = []
        repair = f"repair {', '.join(self.unreachable)}, " if self.unreachable else ""
        for name in TITLES:
            problem = self.compare_across_hosts(name).problem
            if problem and name not in replaced:
                lines.append(f"{problem[0].upper()}{problem[1:]}. To continue, {repair}{REMEDIES[name]}.")
        return " ".join(lines)

    def outdated_secrets_by_host(self) -> dict[str, set[str]]:
        """Return the names of each host's secrets for which another host has a newer value."""
        names: dict[str, set[str]] = {host: set() for host in self.secrets}
        for name in TITLES:
            newest = self.compare_across_hosts(name).newest
            for host, secrets in self.secrets.items():
                if newest and secrets.get(name) and fingerprint(name, secrets[name]) != newest:
                    names[host].add(name)
        return names

    def current_secrets(self) -> list[dict[str, str]]:
        """Return each host's secrets without the outdated values. The hosts that missed no change come first."""
        outdated = self.outdated_secrets_by_host()
        known = []
        for host in sorted(self.secrets, key=lambda host: len(outdated[host])):
            omitted = outdated[host] | {COMPANIONS[name] for name in outdated[host] if name in COMPANIONS}
            known.append({name: value for name, value in self.secrets[host].items() if name not in omitted})
        return _keep_common_previous_keys(known)

    def has_begun_rotation(self) -> bool:
        """Return whether any host accepts a cluster secret that is newer than the current one."""
        return max(map(rotation_target_version, self.versions.values()), default=0) > self.compare_across_hosts("cluster").highest

    def secret_version(self, name: str, value: str, now_ms: int) -> int:
        """Return the version that a value has once it is the current one."""
        value_id = fingerprint(name, value)
        return self.compare_across_hosts(name).history_with_current_value(value_id, now_ms)[value_id]

    def build_history_files(
        self, chosen: Secrets, now_ms: int, accepted: Sequence[str] = (), replaced: Sequence[str] = ()
    ) -> dict[str, str]:
        """Return the texts of the histories and of the versions file, for the secrets that a run installs.

        `accepted` lists the cluster secrets that are valid during a rotation, with the newest last. `replaced` lists the cluster secrets
        that the rotation replaces.
        """
        ids = {name: fingerprint(name, chosen[name]) for name in TITLES if chosen.get(name)}
        history = {name: self.compare_across_hosts(name).history_with_current_value(value_id, now_ms) for name, value_id in ids.items()}
        for value in replaced:  # An interrupted rotation may have recorded this secret only on a master that is now down.
            history["cluster"].setdefault(fingerprint("cluster", value), 0)
        overlaps = {fingerprint("rest", key): end_s for key, end_s in (previous_key_expiry_times(chosen) or {}).items()}
        keys = [
            retired_keys.SigningKey(key_id, version, None if key_id == ids["rest"] else overlaps.get(key_id, 0))
            for key_id, version in sorted(history["rest"].items())
        ]
        versions = {name: history[name][value_id] for name, value_id in ids.items()}
        cluster_keys = self._cluster_secret_history(history["cluster"], accepted or [chosen["cluster"]], now_ms)
        if accepted:
            versions[ROTATING] = self.secret_version("cluster", accepted[-1], now_ms)
        return {
            "history": json.dumps(history, sort_keys=True),
            "versions": json.dumps(versions),
            "rest_history": json.dumps([codec.encode(key) for key in keys]),
            "cluster_history": json.dumps([codec.encode(key) for key in cluster_keys]),
        }

    def _cluster_secret_history(self, history: Mapping[str, int], valid: Sequence[str], now_ms: int) -> list[retired_keys.SigningKey]:
        """Return the masters' history of the cluster secret, in which all but the `valid` secrets are retired.

        The newest secret is listed before it is sent. Otherwise the masters would reject a retired secret that is installed again.
        """
        versions = {**history, fingerprint("cluster", valid[-1]): self.secret_version("cluster", valid[-1], now_ms)}
        valid_ids = {fingerprint("cluster", value) for value in valid}
        return [
            retired_keys.SigningKey(key_id, version, None if key_id in valid_ids else 0) for key_id, version in sorted(versions.items())
        ]


def _format_hosts_by_value(values: Sequence[HostValue]) -> str:
    """Return the hosts grouped by their values, such as "(a) and (b, c)"."""
    hosts: dict[str, list[str]] = {}
    for value in values:
        hosts.setdefault(value.id, []).append(value.host)
    return " and ".join(f"({', '.join(names)})" for names in hosts.values())


def _keep_common_previous_keys(known: list[dict[str, str]]) -> list[dict[str, str]]:
    """Keep only the previous keys that all masters accept, because a master may have missed the run that ended an overlap."""
    accepted = [keys for keys in map(previous_key_expiry_times, known) if keys is not None]
    if not accepted:
        return known
    common = [key for key in accepted[0] if all(key in keys for keys in accepted)]
    lines = [f"{key} {min(keys[key] for keys in accepted)}" for key in common]
    return [secrets | {"rest_keys": "\n".join([secrets["rest"], *lines])} if secrets.get("rest") else secrets for secrets in known]
