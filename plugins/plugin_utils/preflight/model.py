"""The data that the preflight rules use: the inventory as plain values, and the problems found in it. No Ansible, no I/O."""

import dataclasses
import difflib
import json
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from ...module_utils import service_definitions
from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings.secret_keys import is_secret
from ...module_utils.sparkd.shared.secret_keys import redact_urls

#: The groups that make up a cluster.
KNOWN_GROUPS = service_definitions.GROUPS

#: The text that replaces a secret in messages.
NOT_SHOWN = "(not shown)"
#: This variable is a secret, although neither its name nor its format shows that.
HEARTBEAT_URL = "monitoring_heartbeat_url"
SCHEDULE_HEARTBEATS = "monitoring_schedule_heartbeats"
NOTIFICATION_URLS = "spark_notification_urls"

#: A name within this edit distance of a known name is considered a typo.
MAX_EDITS = 2

_UNSET = sentinel("_UNSET")


@dataclass(frozen=True)
class Problem:
    """A configuration error and its fix.

    ``variable`` may also be a group; ``value`` is formatted for display. A ``warning`` does not stop the run.
    ``has_fixed_text`` means that the texts quote no value. Masking a word in such a text would reveal that the word is the secret.
    """

    hosts: tuple[str, ...]
    variable: str
    value: str
    problem: str
    fix: str
    warning: bool = False
    has_fixed_text: bool = False


class HostList(list[str]):
    """A list of host names with a constant-time ``in``. It must not be modified."""

    def __init__(self, hosts: Iterable[str] = ()) -> None:
        super().__init__(hosts)
        self._members = frozenset(self)

    def __contains__(self, host: object) -> bool:
        """Return whether the host is in the list."""
        return host in self._members


@dataclass(frozen=True)
class Inventory:
    """The inventory as plain data.

    ``groups`` has every group with its hosts in order; ``related`` names, per group, the groups above and below it.
    ``values`` are each host's effective variables (role defaults overridden by the inventory), templated;
    a variable that could not be templated yet (it needs facts) is missing. ``given`` is the part that the user set.
    ``broken`` has the reason per host and variable where a user's template is invalid.
    ``specs`` are the options of all roles' argument_specs; ``lines`` the supported minor versions of Spark with their Java versions,
    ``checksums`` the Spark versions that need no checksum from the user, because they were tested or verified before.
    ``referenced`` are the variables that the user's templates refer to in the values of role variables.
    """

    groups: Mapping[str, Sequence[str]]
    values: Mapping[str, Mapping[str, Any]]
    given: Mapping[str, Mapping[str, Any]]
    specs: Mapping[str, Mapping[str, Any]]
    lines: Mapping[str, Mapping[str, Any]]
    related: Mapping[str, Sequence[str]] = field(default_factory=dict)
    broken: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    other_groups: Sequence[str] = ()
    other_variables: Sequence[str] = ()
    checksums: Collection[str] = ()
    referenced: Collection[str] = ()

    @property
    def host_names(self) -> list[str]:
        """The hosts whose variables were read, in inventory order."""
        return list(self.values)

    def drop_variables_with_prefix(self, prefix: str) -> Inventory:
        """Return a copy without the variables that have this prefix."""

        def filter_variables(variables: Mapping[str, Any]) -> dict[str, Any]:
            return {name: value for name, value in variables.items() if not name.startswith(prefix)}

        def filter_variables_by_host(hosts: Mapping[str, Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
            return {host: filter_variables(variables) for host, variables in hosts.items()}

        return dataclasses.replace(
            self,
            specs=filter_variables(self.specs),
            values=filter_variables_by_host(self.values),
            given=filter_variables_by_host(self.given),
            broken=filter_variables_by_host(self.broken),
        )

    # The rules test group membership for every host. These lists are cached to avoid rebuilding them for each test.
    @cached_property
    def _hosts_by_group(self) -> dict[str, HostList]:
        return {group: HostList(hosts) for group, hosts in self.groups.items()}

    @cached_property
    def _cluster_hosts(self) -> HostList:
        return HostList(host for host in self.values if any(host in self.hosts_in_group(group) for group in KNOWN_GROUPS))

    @cached_property
    def _spark_hosts(self) -> HostList:
        return HostList(
            host for host in self.values if any(host in self.hosts_in_group(group) for group in service_definitions.SPARK_GROUPS)
        )

    @cached_property
    def _zookeeper_hosts(self) -> list[str]:
        return [] if any(self.values[host].get("zookeeper_external") for host in self._cluster_hosts) else self.hosts_in_group("zookeeper")

    def hosts_in_group(self, group: str) -> list[str]:
        """Return the hosts of a group, or an empty list if the group does not exist."""
        return self._hosts_by_group.get(group, [])

    def cluster_hosts(self) -> list[str]:
        """Return the hosts that are in one of the known groups."""
        return self._cluster_hosts

    def spark_hosts(self) -> list[str]:
        """Return the hosts on which Spark is installed."""
        return self._spark_hosts

    def zookeeper_hosts(self) -> list[str]:
        """Return the ZooKeeper hosts that this project manages. There are none with an external ensemble."""
        return self._zookeeper_hosts

    def host_services(self, host: str) -> list[service_definitions.Service]:
        """Return the services of a host's groups."""
        members = {group: self.hosts_in_group(group) for group in service_definitions.SERVICE_GROUPS} | {
            "zookeeper": self.zookeeper_hosts()
        }
        return [service for service in service_definitions.SERVICES.values() if host in members[service.group]]

    def host_variable(self, host: str, variable: str, default: Any = None) -> Any:
        """Return a host's effective value."""
        return self.values.get(host, {}).get(variable, default)

    def group_hosts_by_value(self, variable: str, hosts: Iterable[str]) -> list[tuple[Any, tuple[str, ...]]]:
        """Return (value, hosts that have it) for a variable, in order of first occurrence. Hosts without it are omitted."""
        found: dict[str, tuple[Any, list[str]]] = {}
        previous: Any = _UNSET
        same: list[str] = []
        for host in hosts:
            value = self.values.get(host, {}).get(variable, _UNSET)
            if value is _UNSET:
                continue
            if value is not previous:  # Consecutive hosts usually share the same object. Skip the costly repr() for them.
                previous, same = value, found.setdefault(repr(value), (value, []))[1]
            same.append(host)
        return [(value, tuple(names)) for value, names in found.values()]


def format_value(variable: str, value: Any) -> str:
    """Format a value for a message as truncated JSON. Secrets are hidden."""
    if find_typo_correction(variable, [HEARTBEAT_URL, SCHEDULE_HEARTBEATS, NOTIFICATION_URLS]):
        return NOT_SHOWN
    try:
        text = json.dumps(value, ensure_ascii=False)
    except TypeError:
        text = repr(value)
    if is_secret(variable, value) or (isinstance(value, Mapping | list) and is_secret("", text)):
        return NOT_SHOWN
    text = redact_urls(re.sub(r'(https?://)[^\s"?]*@', r"\1***@", text), "***")
    return text if len(text) <= 100 else f"{text[:97]}..."


def mask_secrets(problem: Problem, secrets: Collection[str]) -> Problem:
    """Return a copy of the problem with each secret hidden, including escaped or truncated forms of the secret."""
    if problem.has_fixed_text:
        return problem
    forms = {form for secret in secrets for form in (secret, json.dumps(secret, ensure_ascii=False)[1:-1], repr(secret)[1:-1]) if form}

    def mask_text(text: str) -> str:
        for form in sorted(forms, key=len, reverse=True):
            # A short secret such as "spark" may also occur inside names. Replace secrets of 4 to 6 characters only as whole words, and
            # leave shorter secrets in place.
            if len(form) > 3 and form in text:
                text = re.sub(re.escape(form) if len(form) > 6 else rf"(?<![\w.]){re.escape(form)}(?!\.?\w)", NOT_SHOWN, text)
        return text

    truncated = problem.value.endswith("...") and any(form[:4] in problem.value for form in forms)
    value = NOT_SHOWN if truncated or problem.value.strip('"') in forms else mask_text(problem.value)
    return dataclasses.replace(problem, value=value, problem=mask_text(problem.problem), fix=mask_text(problem.fix))


def find_most_similar_name(name: str, known: Iterable[str], cutoff: float = 0.6) -> str | None:
    """Return the known name most similar to ``name``, or None if none is similar enough."""
    matches = difflib.get_close_matches(name, sorted(set(known)), n=1, cutoff=cutoff)
    return matches[0] if matches else None


def find_typo_correction(name: str, known: Collection[str]) -> str | None:
    """Return the known name of which ``name`` is a typo: up to two wrong, missing, extra or swapped letters."""
    if name in known:
        return name
    near = [
        (distance, other)
        for other in known
        if (distance := _edit_distance(name, other)) <= MAX_EDITS and not _differs_by_more_than_typo(name, other)
    ]
    return min(near)[1] if near else None


def expand_abbreviated_name(name: str, known: Collection[str]) -> str | None:
    """Return the shortest known name that ``name`` abbreviates, as zookeeper_port or spark_worker_mem do."""

    def matches_abbreviation(other: str) -> bool:
        rest = iter(other.split("_"))
        return all(
            any(min(len(word), len(theirs)) > 1 and (word in theirs or theirs in word) for theirs in rest) for word in name.split("_")
        )

    return min(filter(matches_abbreviation, known), key=len, default=None)


def _differs_by_more_than_typo(one: str, other: str) -> bool:
    """Return whether two names contain different words and not just a typo. An example is cluster_id and cluster_ip."""
    mine, theirs = one.split("_"), other.split("_")
    return len(mine) == len(theirs) and any(
        _edit_distance(a, b) > _allowed_edit_distance(a, b) for a, b in zip(mine, theirs, strict=True) if a != b
    )


def _allowed_edit_distance(one: str, other: str) -> int:
    """Return the edit distance allowed within one word."""
    if len(one) == len(other) < 3:
        return int(sorted(one) == sorted(other))
    return 1 if min(len(one), len(other)) < 6 else MAX_EDITS


def _edit_distance(one: str, other: str) -> int:
    """Return the edit distance of two names (optimal string alignment). Stop early once it exceeds MAX_EDITS."""
    if abs(len(one) - len(other)) > MAX_EDITS:
        return MAX_EDITS + 1
    before: list[int] = []
    last = list(range(len(other) + 1))
    for row, letter in enumerate(one, 1):
        line = [row]
        for column, wanted in enumerate(other, 1):
            cost = min(last[column] + 1, line[-1] + 1, last[column - 1] + (letter != wanted))
            if row > 1 and column > 1 and letter == other[column - 2] and one[row - 2] == wanted:
                cost = min(cost, before[column - 2] + 1)
            line.append(cost)
        if min(line) > MAX_EDITS:
            return MAX_EDITS + 1
        before, last = last, line
    return last[-1]


def format_problems(problems: Sequence[Problem], everyone: Sequence[str], what: str) -> str:
    """Format all problems as a numbered list. ``what`` is their location, such as "in the inventory"."""
    count = "1 problem" if len(problems) == 1 else f"{len(problems)} problems"
    lines = [f"{count} {what}; nothing was changed.", ""]
    for number, item in enumerate(problems, 1):
        where = "all hosts" if len(everyone) > 1 and set(item.hosts) == set(everyone) else format_name_list(item.hosts)
        head = f"{item.variable}: {item.value}" if item.value else item.variable
        lines.append(f"{number}. {head}" + (f"  ({where})" if where else ""))
        lines.append(f"   {item.problem}")
        lines.append(f"   Fix: {item.fix}")
        lines.append("")
    return "\n".join(lines).rstrip()
