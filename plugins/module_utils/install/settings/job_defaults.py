"""Combine the computed sizes with the recommended defaults that sparkd adapts to each job. No I/O."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...sparkd.config import adaptive_defaults
from ...sparkd.core import sizes
from . import recommended
from .computed_sizes import computed_sizes

Variables = Mapping[str, Any]

#: The directory of sitecustomize.py in sparkd_home.
PYTHON_SITE = "lib/sparkd/processes/launching/python_site"
#: Matches the warnings that Spark logs about the recommended defaults. Users cannot act on them.
HIDDEN_WARNINGS = (
    "spark.executor.instances less than spark.dynamicAllocation.minExecutors .*"
    f"|The SQL config '{adaptive_defaults.COALESCED_PARTITIONS}' has been deprecated .*"
    # Spark searches a port range from its start. If the range has no free port, Spark raises an error.
    "|Service .* could not bind on port [0-9]+[.] Attempting port [0-9]+[.]"
    # Spark's distributions do not include this library.
    "|Unable to load native-hadoop library .*"
)


def computed_properties(variables: Variables) -> dict[str, str]:
    """Return the computed Spark properties, and the record of the adaptive defaults."""
    computed = dict(computed_sizes(variables)["properties"]) if variables.get("spark_auto_size") else {}
    if variables["spark_daemons"] != "sparkd":
        return computed
    explicit = recommended.explicit_properties(variables)
    # With spark.default.parallelism, an RDD shuffle would not keep its input's partition count.
    parallelism = computed.pop(sizes.PARALLELISM, "")
    if parallelism:
        computed[adaptive_defaults.INPUT_PARTITIONS] = parallelism
        if not adaptive_defaults.is_turned_off(explicit, adaptive_defaults.PARALLELISM_FIRST):
            computed[adaptive_defaults.COALESCED_PARTITIONS] = parallelism
    core_mb = 0
    planned = sizes.ComputedSizes.parse_sizes_property(computed.get(sizes.PROPERTY, ""))
    if planned is not None:
        core_mb = planned.worker_mb // planned.worker_cores
        computed.setdefault(adaptive_defaults.RESULT_SIZE, f"{adaptive_defaults.DEFAULT_RESULT_SIZE_MB}m")
    defaults = computed | recommended.effective_spark_defaults(variables)
    adaptive = {key: defaults[key] for key in adaptive_defaults.ADAPTED_KEYS if key in defaults and key not in explicit}
    return computed | {adaptive_defaults.PROPERTY: str(adaptive_defaults.Record(core_mb, adaptive))}
