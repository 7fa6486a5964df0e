"""Complete requests and results of preflight, in which a test sets only the values that matter to it."""

from __future__ import annotations

from collections.abc import Mapping
from types import UnionType
from typing import Any, get_origin, get_type_hints, is_typeddict

from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.facts import HostFacts
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import Requirements


def complete(structure: Any, values: dict[str, Any]) -> dict[str, Any]:
    """Return `values` with an empty value for each missing required key, also in nested structures. Reject undeclared keys."""
    fields = get_type_hints(structure)
    assert values.keys() <= fields.keys(), f"{structure.__name__} does not declare {values.keys() - fields.keys()}"
    result = dict(values)
    for key, kind in fields.items():
        # A part such as SecurityFacts is either empty or complete.
        is_required = key in structure.__required_keys__ or (values and not structure.__total__)
        if is_typeddict(kind) and (is_required or key in values):
            result[key] = complete(kind, values.get(key, {}))
        elif is_required and key not in values:
            result[key] = _empty_value(kind)
    return result


def _empty_value(kind: Any) -> Any:
    if isinstance(kind, UnionType):
        return None
    origin = get_origin(kind) or kind
    return {} if origin is Mapping else origin()


def sample_need(**values: Any) -> dict[str, Any]:
    return complete(Requirements, values)


def sample_facts(**values: Any) -> dict[str, Any]:
    return complete(HostFacts, values)
