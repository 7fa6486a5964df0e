"""Parse spark.worker.resource.NAME.*, which configures the GPUs and other custom resources that a worker must discover."""

from __future__ import annotations

from ..settings import ResourceRequest
from .sources import ParsedConfig
from .values import INT_MAX, IntegerRange

PREFIX = "spark.worker.resource."
#: The valid key suffixes. "vendor" is accepted but unused, because it applies only to Kubernetes and YARN.
PARTS = ("amount", "discoveryScript", "vendor")


def parse_resource_requests(found: ParsedConfig) -> tuple[ResourceRequest, ...]:
    """Return the configured resource requests, and record errors in `found` (ResourceUtils.parseAllResourceRequests)."""
    by_name: dict[str, dict[str, str]] = {}
    for key, setting in found.settings.items():
        if not key.startswith(PREFIX) or key.endswith("*"):
            continue
        name, _, part = key.removeprefix(PREFIX).partition(".")
        if not name or part not in PARTS:
            found.record_error(key, f"no such key; allowed: {', '.join(f'{PREFIX}NAME.{one}' for one in PARTS)}, as in {PREFIX}gpu.amount")
            continue
        by_name.setdefault(name, {})[part] = str(setting.value or "")
    requests = []
    for name, parts in by_name.items():
        amount = f"{PREFIX}{name}.amount"
        if "amount" not in parts:
            found.record_error(f"{PREFIX}{name}.{next(iter(parts))}", f"needs {amount}, the minimum number that the worker must have")
            continue
        try:
            requests.append(ResourceRequest(name, IntegerRange(0, INT_MAX)(parts["amount"]), parts.get("discoveryScript", "")))
        except ValueError as error:
            found.record_error(amount, f"not valid; allowed: {error}")
    return tuple(request for request in requests if request.amount)
