"""Derive each worker's offer and the cluster's default sizes from the inventory and the measured hosts (spark_auto_size). No I/O."""

import json
import math
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings import recommended
from ...module_utils.install.unit_paths import CAPACITY_RECORD
from ...module_utils.option_values import as_bool
from ...module_utils.preflight.schema.request import AutoSizeRequest
from ...module_utils.sparkd.config.precedence import SIZE_VARIABLES
from ...module_utils.sparkd.core import computed_executors
from ...module_utils.sparkd.core.memory_limits import driver_with_memory_limit, parse_memory_mb
from ...module_utils.sparkd.core.scheduling.queues import Size, dominant_resource_share
from ...module_utils.sparkd.core.sizes import HEAP_SHARE, SMALL_HEAP_MB, ProcessSize
from ...module_utils.sparkd.core.values import DriverDescription
from ..install.settings import sizing
from ..install.settings.sizing import Capacity
from . import defaults, owned
from .model import Inventory, Problem

VARIABLE = "spark_auto_size"
#: This is more than a leader with 1,000 workers and 6,000 drivers uses.
MASTER_MB = 256
#: The memory outside the heap of a JVM that runs Spark's SQL engine or web UI. ZooKeeper and the shuffle service rarely fill their heaps.
JVM_OVERHEAD_MB = 384
#: Matches the entries of spark_defaults that affect the sizes. Other entries may be secret, and must stay out of a task's result.
_SIZE_PROPERTY = re.compile(
    r"spark\.(?:(?:driver|executor)\.(?:cores|memory|memoryOverhead|pyspark\.memory)|memory\.offHeap\.\w+|task\.cpus"
    r"|default\.parallelism|dynamicAllocation\.enabled)"
)


@dataclass
class Sizes:
    """The result for a run. `record` is the content of CAPACITY_RECORD."""

    offers: dict[str, Capacity] = field(default_factory=dict)
    properties: dict[str, str] = field(default_factory=dict)
    record: str = ""
    report: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)


def check_inventory(inventory: Inventory) -> Iterator[Problem]:
    """Check that the computed sizes can reach every job."""
    hosts = inventory.spark_hosts()
    enabled = tuple(host for host in hosts if as_bool(inventory.host_variable(host, VARIABLE)))
    if not enabled:
        return
    if len(enabled) < len(hosts):
        yield Problem(enabled, VARIABLE, "true", "Only some hosts have this value.", "set the variable once, in group_vars/all.")
    elif inventory.host_variable(enabled[0], "spark_daemons") != "sparkd":
        yield Problem(
            enabled, VARIABLE, "true", "Only sparkd supports computed sizes.", "remove the variable, or set spark_daemons: sparkd."
        )


def build_sizing_request(inventory: Inventory, host: str) -> AutoSizeRequest | None:
    """Return a host's input for `compute_sizes`, or None without spark_auto_size."""
    if host not in inventory.spark_hosts() or not as_bool(inventory.host_variable(host, VARIABLE)):
        return None
    memory_mb, cores = defaults.configured_worker_resources(inventory, host)
    properties = {
        SIZE_VARIABLES[entry.name]: entry.value for entry in owned.environment_settings(inventory, host) if entry.name in SIZE_VARIABLES
    }
    properties |= recommended.effective_spark_defaults(inventory.values[host])
    return AutoSizeRequest(
        cores=cores,
        memory_mb=int(memory_mb),
        services_mb=_services_memory_mb(inventory, host),
        limits=bool(as_bool(inventory.host_variable(host, "spark_job_limits"))),
        properties={key: str(value) for key, value in properties.items() if _SIZE_PROPERTY.fullmatch(key)},
    )


def _services_memory_mb(inventory: Inventory, host: str) -> int:
    get = inventory.values[host].get
    total_mb = MASTER_MB if host in inventory.hosts_in_group("spark_masters") else 0
    for service in inventory.host_services(host):
        if service.heap and service.units[service.main_unit](get):
            total_mb += int(parse_memory_mb(str(get(service.heap)), "b"))
            total_mb += JVM_OVERHEAD_MB if service.native_memory else 0
    return total_mb


def compute_sizes(
    workers: Mapping[str, AutoSizeRequest], hardware: Mapping[str, Capacity], explicit: Mapping[str, str], kept_record: str | None
) -> Sizes:
    """Return the offers of the workers whose `hardware` is known, and the default sizes.

    `explicit` has the masters' own sizes. In a run that covers only a part of a deployed cluster, `kept_record` is the masters'
    record, or "" if they have none. The defaults then stay as they are.
    """
    result = Sizes()
    capacities = []
    minimum_mb = sizing.minimum_worker_memory_mb(len(workers))
    too_small = []
    for host, measured in hardware.items():
        settings = workers[host]
        free_mb = sizing.memory_for_jobs_mb(measured.memory_mb, settings["services_mb"])
        if free_mb < minimum_mb and not settings["memory_mb"]:
            too_small.append(host)
        # Without limits, the scheduler counts only heaps.
        counted_share = 1 if settings["limits"] else HEAP_SHARE
        offer = Capacity(settings["cores"] or measured.cores, settings["memory_mb"] or math.ceil(max(free_mb, minimum_mb) * counted_share))
        result.offers[host] = offer
        capacities.append(Capacity(offer.cores, int(offer.memory_mb / counted_share)))
    result.report += _describe_worker_offers(result.offers)
    if too_small:
        result.warnings.append(
            f"The system and the services leave less than {minimum_mb} MiB for jobs on {format_name_list(too_small)}. "
            "Jobs can use that minimum anyway, and may exhaust the memory. Add memory, move a service to another host, or lower its heap."
        )
    if kept_record is not None:
        capacities = _parse_capacity_record(kept_record)
        result.report.append("The default sizes stay as they are until a run of site.yml reaches all hosts.")
    if capacities:
        has_limits = all(settings["limits"] for settings in workers.values())
        _add_default_sizes(result, sorted(capacities), explicit, has_limits)
    return result


def _parse_capacity_record(text: str) -> list[Capacity]:
    """Return the capacities in a master's record. Raises ValueError."""
    try:
        return [Capacity(int(cores), int(memory_mb)) for cores, memory_mb in json.loads(text or "[]")]
    except ValueError, TypeError:
        raise ValueError(
            f"{CAPACITY_RECORD} in the masters' spark_conf_dir is damaged. Run site.yml with all hosts to replace it."
        ) from None


def _add_default_sizes(result: Sizes, capacities: Sequence[Capacity], explicit: Mapping[str, str], has_limits: bool) -> None:
    plan = sizing.plan_default_sizes(capacities, explicit)
    result.properties = sizing.build_size_properties(capacities, plan, explicit, has_limits)
    result.record = json.dumps(capacities) + "\n"
    result.report += [
        f"Default driver: {_describe_process_size(plan.driver)}",
        f"Default executor: {_describe_process_size(plan.executor)}; one job can get {plan.executors} of them",
        *_describe_queue_share_for_one_job(capacities, {**explicit, **result.properties}, has_limits),
    ]
    if not plan.fits:
        when = "after the loss of a worker" if plan.executors else "on these workers"
        result.warnings.append(
            f"A default driver and an executor do not fit together {when}, so jobs in cluster mode would wait. "
            "Lower the sizes in spark_defaults, raise spark_worker_cores and spark_worker_memory, or add a worker."
        )
    elif plan.executor.heap_mb < SMALL_HEAP_MB and "spark.executor.memory" not in explicit:
        result.warnings.append(
            f"The default executor has only {plan.executor.heap_mb} MiB of heap, so that a job fits on the smallest worker that it may "
            "depend on. For larger jobs, add memory or a worker, or set spark.executor.memory in spark_defaults."
        )


def _describe_worker_offers(offers: Mapping[str, Capacity]) -> list[str]:
    hosts_of: dict[Capacity, list[str]] = {}
    for host, offer in offers.items():
        hosts_of.setdefault(offer, []).append(host)
    return [f"Offer of {format_name_list(hosts)}: {offer.cores} core(s), {offer.memory_mb} MiB" for offer, hosts in hosts_of.items()]


def _describe_queue_share_for_one_job(capacities: Sequence[Capacity], properties: Mapping[str, str], has_limits: bool) -> Iterator[str]:
    """Yield the queue maximums that a default job needs, also after the loss of the largest of several workers."""
    executor = computed_executors.executor_from_properties(properties, None, has_limits)
    if executor is None:
        return
    size = ProcessSize.from_properties(properties, "driver")
    driver = DriverDescription("python", properties=properties, cores=size.cores, memory_mb=size.heap_mb)
    driver_size = Size(driver.cores, driver_with_memory_limit(driver).memory_mb if has_limits else driver.memory_mb)
    remaining = max(1, len(capacities) - 1)
    cores = sum(sorted(one.cores for one in capacities)[:remaining])
    memory_mb = sum(sorted(one.memory_mb if has_limits else int(one.memory_mb * HEAP_SHARE) for one in capacities)[:remaining])
    least, full = (
        math.ceil(
            100 * dominant_resource_share(driver_size.add_size(computed_executors.scheduled_executor_size(one)), Size(cores, memory_mb))
        )
        for one in (computed_executors.scale_down_to_cores(executor, executor.core_step), executor)
    )
    if least <= 100:
        when = ", also after the loss of a worker" if len(capacities) > 1 else ""
        shrinking = f" Below {min(full, 100)}%, its executors can have fewer cores." if full > least else ""
        yield f"A queue with a maximum of {least}% can run a default job{when}.{shrinking}"


def _describe_process_size(size: ProcessSize) -> str:
    overhead = f", {size.overhead_mb} MiB of overhead" if size.overhead_mb else ""
    return f"{size.cores} core(s), {size.heap_mb} MiB of heap{overhead}"
