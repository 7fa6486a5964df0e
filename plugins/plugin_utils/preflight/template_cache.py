"""Evaluate a variable once for all hosts on which it must have the same value. No I/O."""

import re
from collections.abc import Callable, Mapping
from typing import Any

# In cluster_option.NAME, match only NAME. The expression depends on that one variable, and not on the whole cluster_option mapping.
_IDENTIFIER = re.compile(r"(?:cluster_option\.)?([A-Za-z_]\w*)")
# Matches constructs that can read variables without naming them: `vars`, and all lookups except env and file.
_INDIRECT = re.compile(r"\bvars\b|\b(?:lookup|query|q)\s*\((?!\s*['\"](?:ansible\.builtin\.)?(?:env|file)['\"])")


class TemplateCache[T]:
    """Cache the evaluated value of a variable across hosts.

    The cache key is the id() of the raw value and of every variable that its templates refer to, directly or indirectly.

    Ansible gives all hosts of a group the same object for a group variable, so comparing identities is sufficient and cheap.
    """

    def __init__(self) -> None:
        # The keys contain id() values. Each entry also stores the objects, because Python may reuse the id of a freed object.
        self._names: dict[int, tuple[Any, frozenset[str]]] = {}
        self._results: dict[Any, tuple[Any, T]] = {}

    def get_or_evaluate(self, name: str, scope: Mapping[str, Any], evaluate: Callable[[str], T]) -> T:
        """Return ``evaluate(name)`` for the host whose variables are ``scope``, or an earlier result with the same inputs."""
        value = scope[name]
        inputs = self._referenced_variables(value, scope)
        # Compare group_names by value instead of by identity, because Ansible builds a new list for each host.
        key = (name, id(value), *((other, tuple(item) if other == "group_names" else id(item)) for other, item in inputs.items()))
        if key not in self._results:
            self._results[key] = (inputs, evaluate(name))
        return self._results[key][1]

    def _referenced_variables(self, value: Any, scope: Mapping[str, Any]) -> dict[str, Any]:
        inputs: dict[str, Any] = {}
        pending = list(self._cached_template_identifiers(value))
        while pending:
            name = pending.pop()
            if name in scope and name not in inputs:
                inputs[name] = scope[name]
                # Facts and Ansible's host lists contain no templates, and hostvars is expensive to traverse.
                if name not in ("hostvars", "groups", "ansible_facts"):
                    pending += self._cached_template_identifiers(scope[name])
        return inputs

    def _cached_template_identifiers(self, value: Any) -> frozenset[str]:
        if id(value) not in self._names:
            self._names[id(value)] = (value, _template_identifiers(value))
        return self._names[id(value)][1]


def _template_identifiers(value: Any) -> frozenset[str]:
    """Return every word in a value's templates that could name a variable."""
    if isinstance(value, str):
        if "{{" not in value and "{%" not in value:
            return frozenset()
        return frozenset(_IDENTIFIER.findall(value)) | ({"inventory_hostname"} if _INDIRECT.search(value) else frozenset())
    items = [*value, *value.values()] if isinstance(value, Mapping) else value if isinstance(value, list | tuple | set) else ()
    return frozenset[str]().union(*map(_template_identifiers, items))
