"""Preflight warnings for entries of spark_defaults that Spark ignores or that stop applications. No I/O.

These findings are warnings and not errors, because an application can override every default.
"""

import dataclasses
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.option_values import as_bool, as_int
from ...module_utils.preflight.schema.facts import HostFacts
from ...module_utils.preflight.schema.request import NeedsByHost, SizesRequest
from ...module_utils.sparkd.config.values import TIME_UNITS
from ...module_utils.sparkd.shared.byte_sizes import SIZE_UNITS
from . import owned
from .model import Inventory, Problem, find_typo_correction, format_value
from .schema.results import ProbesByHost, measured_facts
from .spark_names import PROPERTIES

#: Properties that contain the address of the host on which a process runs.
OF_ONE_HOST = ("spark.driver.host", "spark.driver.bindAddress", "spark.executor.bindAddress")
#: Properties that identify one application or one of its processes.
OF_ONE_APPLICATION = ("spark.app.id", "spark.app.name", "spark.app.attempt.id", "spark.executor.id", "spark.driver.appUIAddress")
#: Spark requires a heap of 1.5 times its reserved memory of 300 MiB (UnifiedMemoryManager).
MIN_HEAP_MB = 450
#: A worker without a configured size offers the host's memory less this amount.
RESERVED_MB = 1024

#: Matches Kubernetes, Mesos and YARN properties. It excludes deprecated names, such as spark.yarn.keytab, that still apply everywhere.
_OTHER_MANAGER = re.compile(r"spark\.(?:kubernetes|mesos|yarn)\.(?!keytab|principal|access\.|kerberos\.|security\.|\w+\.memoryOverhead)")
_LOOPBACK = re.compile(r"localhost|127(?:\.\d+){3}|\[?::1\]?")
_MEGABYTES = {"": 1, **{unit: size / 2**20 for unit, size in SIZE_UNITS.items()}}
_TYPO_CANDIDATES = {name.replace(".", "_").lower(): name for name in PROPERTIES}

#: Each entry is (property, its default, the property that limits it, that property's default, units, the consequence).
_LIMITS: tuple[tuple[str, str, str, str, Mapping[str, float], str], ...] = (
    ("spark.task.cpus", "", "spark.executor.cores", "", {"": 1}, "no task fits an executor"),
    ("spark.executor.cores", "", "spark.cores.max", "", {"": 1}, "applications get no executor"),
    ("spark.dynamicAllocation.minExecutors", "", "spark.dynamicAllocation.maxExecutors", "", {"": 1}, "dynamic allocation fails"),
    ("spark.executor.heartbeatInterval", "10s", "spark.network.timeout", "120s", TIME_UNITS, "applications fail to start"),
)

#: The name of a property, the problem and the fix.
type Finding = tuple[str, str, str]
#: A worker's memory in MiB and its cores. 0 means that the host's hardware decides.
type Offer = tuple[float, int]


def check_spark_defaults(inventory: Inventory) -> list[Problem]:
    """Return the warnings about spark_defaults."""
    offers = {configured_worker_resources(inventory, host) for host in inventory.hosts_in_group("spark_workers")}
    found: dict[Problem, list[str]] = {}
    for value, hosts in inventory.group_hosts_by_value("spark_defaults", inventory.spark_hosts()):
        properties = flatten_properties(value) if isinstance(value, Mapping) else {}
        findings = [finding for name, text in properties.items() for finding in _check_property(name, text)]
        findings += [*_check_property_combinations(inventory, hosts[0], properties), *_check_processes_fit_workers(properties, offers)]
        for finding in findings:
            found.setdefault(_property_warning(properties, *finding), []).extend(hosts)
    return [
        *(dataclasses.replace(problem, hosts=tuple(hosts)) for problem, hosts in found.items()),
        *_check_host_specific_addresses(inventory),
    ]


def _property_warning(properties: Mapping[str, str], name: str, problem: str, fix: str) -> Problem:
    return Problem(
        (), f"spark_defaults, {name}", format_value(name, properties[name]) if name in properties else "not set", problem, fix, True
    )


def _parse_amount_with_unit(text: object, units: Mapping[str, float]) -> float | None:
    """Return a whole number multiplied by its unit, or None if the text has another form."""
    match = re.fullmatch(r"(\d{1,18})([a-z]*)", str(text).strip().lower())
    return int(match[1]) * units[match[2]] if match and match[2] in units else None


def _check_property(name: str, value: str) -> Iterator[Finding]:
    """Check one property."""
    if not name.startswith("spark."):
        fix = "set it in spark_environment." if name.isupper() else f"correct the name. For a Hadoop property, write spark.hadoop.{name}."
        yield name, "Spark ignores properties whose names do not start with the prefix spark.", fix
    elif name not in PROPERTIES and (meant := find_typo_correction(name.replace(".", "_").lower(), _TYPO_CANDIDATES)):
        yield name, "Spark has no property of this name, so it would have no effect.", f"did you mean {_TYPO_CANDIDATES[meant]}?"
    elif _OTHER_MANAGER.match(name):
        yield name, "This property belongs to another cluster manager and has no effect in standalone mode.", "remove the property."
    elif name in OF_ONE_APPLICATION:
        yield name, "This property identifies one application, but all applications would share it.", "pass it to spark-submit instead."
    elif name == "spark.submit.deployMode" and value == "cluster":
        problem = "Shells and Python applications cannot start in cluster mode on a standalone cluster."
        yield name, problem, "remove the property, and pass --deploy-mode cluster to spark-submit."
    elif "${" not in value:  # Spark substitutes such references when an application starts.
        yield from _check_property_value(name, value)


def _check_property_value(name: str, value: str) -> Iterator[Finding]:
    """Check the values that Spark validates when an application starts."""
    fails = "so applications would fail to start."
    if name in ("spark.executor.memory", "spark.driver.memory"):
        if (_parse_amount_with_unit(value, _MEGABYTES) or 0) < MIN_HEAP_MB:
            yield name, f"Spark needs a whole number with a unit, and at least {MIN_HEAP_MB}m, {fails}", "use a size such as 1536m or 2g."
    elif name in ("spark.executor.cores", "spark.driver.cores"):
        if not _parse_amount_with_unit(value, {"": 1}):
            yield name, f"Spark needs a whole number of at least 1, {fails}", "correct the value."
    elif match := re.fullmatch(r"spark\.(driver|executor)\.(?:extra|default)JavaOptions", name):
        if "-Xmx" in value:
            yield name, f"Spark rejects -Xmx in this property, {fails}", f"set spark.{match[1]}.memory instead."
        elif match[1] == "executor" and "-Dspark" in value:
            yield name, f"Spark rejects -Dspark options in this property, {fails}", "set each Spark property in spark_defaults."
    elif name in PROPERTIES and name.endswith(".enabled") and value.strip().lower() not in ("true", "false"):
        yield name, f"Spark accepts only true or false, {fails}", "correct the value."


def _check_property_combinations(inventory: Inventory, host: str, properties: Mapping[str, str]) -> Iterator[Finding]:
    """Find properties that contradict each other."""
    yield from _check_amounts_within_limits(inventory, host, properties)
    yield from _check_feature_prerequisites(inventory, host, properties)


def _check_amounts_within_limits(inventory: Inventory, host: str, properties: Mapping[str, str]) -> Iterator[Finding]:
    """Find amounts that exceed the limit that another setting defines."""
    shrinks_executors = as_bool(inventory.host_variable(host, "spark_auto_size"))
    for name, default, limit, limit_default, units, consequence in _LIMITS:
        if limit == "spark.cores.max" and shrinks_executors:
            continue
        limit_text = properties.get(limit, limit_default)
        wanted, allowed = _parse_amount_with_unit(properties.get(name, default), units), _parse_amount_with_unit(limit_text, units)
        if wanted and allowed and wanted > allowed:
            yield name, f"The value exceeds {limit} ({limit_text}), so {consequence}.", f"lower {name}, or raise {limit}."
    cores, default_cores = (
        as_int(properties.get("spark.executor.cores")) or 0,
        as_int(inventory.host_variable(host, "spark_default_cores")) or 0,
    )
    if "spark.cores.max" not in properties and 0 < default_cores < cores and not shrinks_executors:
        problem = f"The value exceeds spark_default_cores ({default_cores}), so applications get no executor."
        yield "spark.executor.cores", problem, "lower spark.executor.cores, or raise spark_default_cores."


def _check_feature_prerequisites(inventory: Inventory, host: str, properties: Mapping[str, str]) -> Iterator[Finding]:
    """Find enabled features that need another setting."""
    enabled = {name for name, value in properties.items() if value.lower() == "true"}
    if "spark.memory.offHeap.enabled" in enabled and properties.get("spark.memory.offHeap.size", "0") == "0":
        yield "spark.memory.offHeap.enabled", "Applications fail to start without an off-heap size.", "set spark.memory.offHeap.size."
    keeps_shuffle_data = (
        as_bool(inventory.host_variable(host, "spark_shuffle_service"))
        or properties.get("spark.dynamicAllocation.shuffleTracking.enabled", "").lower() != "false"
        or enabled & {"spark.shuffle.service.enabled", "spark.storage.decommission.shuffleBlocks.enabled"}
        or "spark.shuffle.sort.io.plugin.class" in properties
    )
    if "spark.dynamicAllocation.enabled" in enabled and not keeps_shuffle_data:
        problem = "Without shuffle tracking, dynamic allocation needs the shuffle service, so applications would fail to start."
        yield "spark.dynamicAllocation.enabled", problem, "set spark_shuffle_service: true."


def configured_worker_resources(inventory: Inventory, host: str) -> Offer:
    """Return the resources that a worker is configured to offer."""
    environment = {entry.name: entry.value for entry in owned.environment_settings(inventory, host)}
    memory = environment.get("SPARK_WORKER_MEMORY", inventory.host_variable(host, "spark_worker_memory"))
    cores = environment.get("SPARK_WORKER_CORES", inventory.host_variable(host, "spark_worker_cores"))
    # Treat a memory size without a unit as unknown (0). A separate preflight rule reports that mistake.
    return (0 if as_int(memory) else _parse_amount_with_unit(memory, _MEGABYTES) or 0), as_int(cores) or 0


def _check_processes_fit_workers(properties: Mapping[str, str], offers: Iterable[Offer]) -> Iterator[Finding]:
    """Find executors and drivers that fit no worker."""
    offers = sorted(offers, reverse=True)
    for process, default, affected in (("executor", "1g", "applications"), ("driver", "", "applications in cluster mode")):
        memory_name, cores_name = f"spark.{process}.memory", f"spark.{process}.cores"
        if process == "executor" and cores_name not in properties and "spark.task.cpus" in properties:
            cores_name = "spark.task.cpus"
        memory = _parse_amount_with_unit(properties.get(memory_name, default), _MEGABYTES) or 0
        cores = as_int(properties.get(cores_name)) or 1
        enough_memory = [offer for offer in offers if not 0 < offer[0] < memory]
        if offers and all(0 < offer[1] < cores for offer in enough_memory):
            sizes = [f"{offered_mb:.0f} MiB" * bool(offered_mb) for offered_mb, _ in offers[:3]]
            counts = [f"{offered_cores} cores" * bool(offered_cores) for _, offered_cores in offers[:3]]
            largest = "; ".join(format_name_list(list(filter(None, pair))) for pair in zip(sizes, counts, strict=True))
            needed = f"{memory:.0f} MiB and " * bool(memory) + ("1 core" if cores == 1 else f"{cores} cores")
            yield (
                cores_name if enough_memory else memory_name,
                f"Each {process} needs {needed}, which no worker offers (largest: {largest}), so {affected} would wait forever.",
                f"lower {memory_name} and {cores_name} in spark_defaults, or raise spark_worker_memory and spark_worker_cores.",
            )


def _check_host_specific_addresses(inventory: Inventory) -> Iterator[Problem]:
    """Find addresses that are valid on only one host, but that other hosts would use."""
    found: dict[tuple[str, str], list[str]] = {}
    for value, hosts in inventory.group_hosts_by_value("spark_defaults", inventory.spark_hosts()):
        for name, address in flatten_properties(value).items() if isinstance(value, Mapping) else ():
            wildcard = name.endswith("bindAddress") and address in ("0.0.0.0", "::", "[::]")  # noqa: S104 - Nothing is bound here.
            if name in OF_ONE_HOST and "${" not in address and not wildcard:
                found.setdefault((name, address), []).extend(hosts)
    for (name, address), shared in found.items():
        if _LOOPBACK.fullmatch(address) and len(inventory.spark_hosts()) > 1:
            problem = "Other hosts cannot reach this address, so applications would fail."
        elif len(shared) > 1:
            problem = (
                f"This address belongs to one host, but {format_name_list(shared)} would all use it, so applications would fail there."
            )
        else:
            continue
        fix = "remove the property, or set it for a single host in host_vars."
        yield Problem(tuple(shared), f"spark_defaults, {name}", format_value(name, address), problem, fix, warning=True)


def collect_size_settings(inventory: Inventory, host: str) -> SizesRequest:
    """Return a host's input for ``check_sizes_against_hardware``.

    The input has the memory and core settings in spark_defaults, and the worker's configured resources.
    """
    properties = flatten_properties(owned.variable_as_mapping(inventory, host, "spark_defaults")) if host in inventory.spark_hosts() else {}
    sizes = {name: str(value) for name, value in properties.items() if re.fullmatch(r"spark\.\w+\.(?:memory|cores|cpus)", name)}
    return {
        "properties": sizes,
        "offer": list(configured_worker_resources(inventory, host)) if host in inventory.hosts_in_group("spark_workers") else [],
    }


def _default_worker_resources(facts: HostFacts | None) -> Offer:
    """Return what a worker offers without configuration. An unknown amount is 0."""
    if not facts:
        return 0, 0
    memory_mb = max(facts["memory_mb"] - RESERVED_MB, RESERVED_MB) if facts["memory_mb"] else 0
    return memory_mb, facts["cores"]


def check_sizes_against_hardware(needs: NeedsByHost, measured: ProbesByHost) -> list[Problem]:
    """Warn about executors and drivers that are too large for every worker, based on the measured hardware.

    A worker whose hardware was not measured is assumed to be large enough.
    """
    facts = measured_facts(measured)
    configured: set[Offer] = set()
    actual: set[Offer] = set()
    hosts_of: dict[Sequence[tuple[str, str]], list[str]] = {}
    for host, need in needs.items():
        sizes = need["sizes"]
        if sizes["properties"]:
            hosts_of.setdefault(tuple(sizes["properties"].items()), []).append(host)
        if sizes["offer"]:
            memory, cores = sizes["offer"]
            configured.add((memory, int(cores)))
            default_mb, default_cores = _default_worker_resources(facts.get(host))
            actual.add((memory or default_mb, int(cores) or default_cores))
    return [
        dataclasses.replace(_property_warning(dict(items), *finding), hosts=tuple(hosts))
        for items, hosts in hosts_of.items()
        if not any(
            _check_processes_fit_workers(dict(items), configured)
        )  # Skip the cases that `check_spark_defaults` has already reported from the inventory alone.
        for finding in _check_processes_fit_workers(dict(items), actual)
    ]
