"""Accounting for custom resources such as GPUs: a worker's addresses, their assignment to processes, and resource requests.

Each address is assigned to one process at a time. Sharing an address among an executor's tasks is up to the application.
Source: org.apache.spark.deploy.master.{WorkerInfo, WorkerResourceInfo}, org.apache.spark.resource.{ResourceAllocator, ResourceUtils}.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from .scheduling.queues import Size
from .values import DEFAULT_QUEUE, ComputedExecutor

#: Name -> addresses: {"gpu": ("0", "1")}.
Addresses = Mapping[str, tuple[str, ...]]
#: Name -> amount: {"gpu": 2}.
Amounts = Mapping[str, int]
#: Amounts in hashable form: sorted by name, without zero amounts.
Needs = tuple[tuple[str, int], ...]


class Request(NamedTuple):
    """A process's requirements, together with its queue. executor: for a Spark driver, the executor that is reserved with it."""

    cores: int
    memory_mb: int
    line: str = ""
    needs: Needs = ()
    queue: str = DEFAULT_QUEUE
    executor: Request | None = None
    user: str | None = None  # a driver's user, if users take turns
    computed: ComputedExecutor | None = None  # the full size of `executor`, so that equal requests also shrink equally

    @property
    def cores_and_memory(self) -> Size:
        """The process's cores and memory."""
        return Size(self.cores, self.memory_mb)

    @property
    def size_with_executor(self) -> Size:
        """The cores and memory of the process and of `executor` together."""
        return self.cores_and_memory if self.executor is None else self.cores_and_memory.add_size(self.executor.cores_and_memory)


#: A process's requirements: cores, MiB, Spark minor version ("" for any), and custom resources if it needs any.
Shape = tuple[int, int, str] | tuple[int, int, str, Needs] | Request

#: These limits keep a worker's record small: addresses per resource, and total bytes of all its resources.
MAX_ADDRESSES = 4096
MAX_BYTES = 64 * 1024
#: Limits on a request: resource types per process, characters per name, and amount per resource.
MAX_KINDS, MAX_NAME, MAX_AMOUNT = 16, 64, 2**31 - 1


def to_hashable_amounts(amounts: Amounts) -> Needs:
    """Convert amounts to their hashable form."""
    return tuple(sorted((name, amount) for name, amount in amounts.items() if amount > 0)) if amounts else ()


def build_requirements_tuple(cores: int, memory_mb: int, line: str, needs: Needs) -> Shape:
    """Combine a process's requirements into a Shape."""
    return (cores, memory_mb, line, needs) if needs else (cores, memory_mb, line)


def build_resource_request(shape: Shape, queue: str, executor: Request | None = None) -> Request:
    """Add a queue, and optionally a driver's executor, to a process's requirements."""
    return Request(shape[0], shape[1], shape[2], shape[3] if len(shape) > 3 else (), queue, executor)


def has_enough_resources(free: Amounts, needs: Needs) -> bool:
    """Return whether the free amounts meet the requirements (ResourceUtils.resourcesMeetRequirements)."""
    return all(free.get(name, 0) >= amount for name, amount in needs)


def count_fitting_processes(free: Amounts, needs: Needs) -> int:
    """Return how many processes with these requirements fit into the free amounts. `needs` must not be empty."""
    return min(free.get(name, 0) // amount for name, amount in needs)


def free_resource_addresses(total: Addresses, held: Iterable[Addresses]) -> dict[str, tuple[str, ...]]:
    """Return the unassigned addresses, sorted as strings as in Spark."""
    taken: dict[str, set[str]] = {name: set() for name in total}
    for addresses in held:
        for name, some in addresses.items():
            taken.setdefault(name, set()).update(some)
    return {name: tuple(sorted(set(addresses) - taken[name])) for name, addresses in total.items()}


def used_resource_addresses(total: Addresses, unused: Addresses) -> dict[str, tuple[str, ...]]:
    """Return the addresses that are in use."""
    return {name: tuple(sorted(set(addresses) - set(unused[name]))) for name, addresses in total.items()}


def have_common_address(some: Addresses, others: Addresses) -> bool:
    """Return whether the two assignments have an address in common."""
    return any(not set(addresses).isdisjoint(others.get(name, ())) for name, addresses in some.items())


def count_addresses(addresses: Addresses) -> dict[str, int]:
    """Return the number of addresses of each resource."""
    return {name: len(some) for name, some in addresses.items()}


def choose_first_free_addresses(unused: Addresses, amounts: Amounts) -> dict[str, tuple[str, ...]]:
    """Choose the first unused addresses for a process. `unused` must cover `amounts`."""
    return {name: unused[name][:amount] for name, amount in amounts.items() if amount > 0}


def validate_resource_amounts(amounts: Amounts) -> str:
    """Validate a resource request. Return the error message, or "" if the request is valid."""
    if len(amounts) > MAX_KINDS:
        return f"{len(amounts)} types of custom resources were requested; the limit is {MAX_KINDS}"
    for name, amount in amounts.items():
        if not name or len(name) > MAX_NAME or not name.isprintable():
            return f"a custom resource needs a name of 1 to {MAX_NAME} printable characters"
        if not 0 <= amount <= MAX_AMOUNT:
            return f"the amount of {name} must be from 0 to {MAX_AMOUNT}, not {amount}"
    return ""


def format_resource_amounts(needs: Needs) -> str:
    """Format requirements as "2 gpu, 1 fpga" (StandaloneResourceUtils.formatResourceRequirements)."""
    return ", ".join(f"{amount} {name}" for name, amount in needs)


def format_resource_addresses(addresses: Addresses) -> str:
    """Format addresses as "gpu: [0, 1], fpga: [f1]" (StandaloneResourceUtils.formatResourcesAddresses)."""
    return ", ".join(f"{name}: [{', '.join(some)}]" for name, some in addresses.items())


def parse_driver_resources(properties: Mapping[str, str]) -> dict[str, int]:
    """Parse a driver's resource requests, such as spark.driver.resource.gpu.amount=2. Raises ValueError that names the invalid key.

    Source: ResourceUtils.parseResourceRequirements.
    """
    prefix = "spark.driver.resource."
    names = dict.fromkeys(key.removeprefix(prefix).partition(".")[0] for key in properties if key.startswith(prefix))
    found = {}
    for name in names:
        key = f"{prefix}{name}.amount"
        text = properties.get(key, "").strip()
        if not text:
            raise ValueError(f"{key}: missing; it is required when other {prefix}{name} properties are set")
        whole, _, rest = text.partition(".")
        if not (whole.isascii() and whole.isdigit() and len(whole) <= 10) or rest.strip("0"):
            raise ValueError(f"{key} = {text[:40]!r}: expected a non-negative integer")
        if int(whole):
            found[name] = int(whole)
    return found
