"""Turn the probed state of a service into an ordered list of steps. This module does no I/O.

Steps run one after another. The hosts of one step run in parallel.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ...module_utils import service_definitions
from ...module_utils.latchkeeper.rules import driver_loss_error
from ...module_utils.services.unit_rules import would_stop_lose_drivers

#: Service name -> the noun that step titles use.
SERVICES = {name: service.title for name, service in service_definitions.SERVICES.items()}
#: The members of these services elect a leader, so they restart one at a time and only after a safety check.
ELECTED = tuple(name for name, service in service_definitions.SERVICES.items() if service.elected)
OPERATIONS = ("converge", "restart", "start", "stop", "remove", "handover", "check")
NAMED_HOSTS = 5
NAMED_STEPS = 10


class PlanError(ValueError):
    """The operation cannot run. The message names the cause and the fix."""


@dataclass(frozen=True)
class Member:
    """The probed state of one service on one host.

    wanted: the inventory assigns the service to the host.
    former: the unit is installed, but the inventory no longer assigns the service to the host.
    stale: configuration files have changed since the process started, so it needs a restart.
    forecast: in a --check run, the process is not stale yet, but a real run would change its files.
    """

    host: str
    wanted: bool = True
    former: bool = False
    running: bool = True
    enabled: bool = True
    responding: bool = True
    healthy: bool = True
    leader: bool = False
    stale: bool = False
    forecast: bool = False
    status: str = ""
    daemons: str = ""
    recovery_mode: str = ""
    drivers: Mapping[str, str] = field(default_factory=dict)
    unlisted_drivers: int = 0


@dataclass(frozen=True)
class Request:
    """An operation on one service.

    size: the number of members in the inventory, including those that --limit excludes.
    control_hosts: all master and ZooKeeper hosts. lost_hosts: hosts that have failed or become unreachable in this run.
    start_order: groups of ZooKeeper servers; a group starts only when the earlier groups can form a quorum with it.
    stop_first: ZooKeeper servers that must stop together because the ensemble membership changes or their certificates expired.
    only_daemons: stop only processes of this daemon implementation, also on former members.
    with_former: also stop the former members.
    keep_former: leave former members to a later `remove`. strict: any failure of a `stop` ends the run.
    reboot: `stop` checks safety, and `start` also waits for the services that systemd has started at boot.
    """

    service: str
    operation: str
    size: int = 1
    batch_size: str = "10%"
    recovery_mode: str = "ZOOKEEPER"
    daemons: str = "sparkd"
    accept_driver_loss: bool = False
    control_hosts: Collection[str] = ()
    lost_hosts: Collection[str] = ()
    start_order: Sequence[Sequence[str]] = ()
    stop_first: Collection[str] = ()
    only_daemons: str = ""
    with_former: bool = False
    keep_former: bool = False
    strict: bool = False
    reboot: bool = False


@dataclass(frozen=True)
class Step:
    """One call of the module service_turn on some hosts. The other fields are that module's options.

    checked: run the live safety check first. fatal: a failure on one host ends the run on all hosts.
    """

    title: str
    state: str
    hosts: tuple[str, ...]
    wait: str = "healthy"
    only_if_stopped: bool = False
    checked: bool = False
    repair: bool = False
    fatal: bool = True

    @property
    def interrupts_process(self) -> bool:
        """Whether the step stops a running process."""
        return self.state in ("started", "restarted", "stopped", "absent") and not self.only_if_stopped


def parse_batch_size(value: object, total: int) -> int:
    """Return the number of hosts per batch for a count ("3") or a percentage of total ("10%"); at least 1."""
    match = re.fullmatch(r"([0-9]+)|([0-9]+(?:\.[0-9]+)?) *%", str(value).strip())
    if match and match[1] and int(match[1]) > 0:
        return int(match[1])
    if match and match[2] and 0 < float(match[2]) <= 100:
        return max(1, int(total * float(match[2]) / 100))
    raise PlanError(f"service_batch_size is {str(value)!r}. Set it to a number of hosts, such as 5, or to a percentage, such as 10%.")


def plan_steps(request: Request, members: Sequence[Member]) -> list[Step]:
    """Return the steps of an operation. Raises PlanError if the operation must not run."""
    planned_stop = request.operation == "stop" and not request.strict and not request.reboot
    lost = [host for host in request.control_hosts if host in request.lost_hosts]
    if lost and request.operation != "start" and not planned_stop:
        raise PlanError(
            f"The run stops before it restarts any further service, because these master or ZooKeeper hosts have failed or become "
            f"unreachable: {', '.join(lost)}. Repair them and run the playbook again, or exclude them with "
            f"--limit '{':'.join(f'!{host}' for host in lost)}'."
        )
    operation = {
        "converge": _plan_starts_and_restarts,
        "restart": _plan_starts_and_restarts,
        "start": _plan_start,
        "stop": _plan_stop,
        "remove": _plan_removal,
        "handover": _plan_leader_handover,
        "check": _plan_safety_checks,
    }[request.operation]
    return [step for step in operation(request, members) if step.hosts]


def driver_loss_errors(request: Request, members: Sequence[Member], steps: Sequence[Step]) -> list[tuple[Member, str]]:
    """Return (master, error message) for each master whose planned stop would lose active drivers."""
    stopping = {host for step in steps if step.interrupts_process for host in step.hosts}
    found = []
    for member in members:
        if member.host in stopping:
            accepted = request.accept_driver_loss or not would_stop_lose_drivers(member.daemons, request.daemons)
            if message := driver_loss_error(member.status, member.drivers, accepted, member.unlisted_drivers):
                found.append((member, f"{member.host}: {message}"))
    return found


def describe_pending_steps(titles: Sequence[str], number: int) -> str:
    """Return what remains to do after the step `number` of a plan has failed. `titles` has the titles of all steps."""
    left = titles[number:]
    more = f"; and {len(left) - NAMED_STEPS} more steps" if len(left) > NAMED_STEPS else ""
    return (
        f"These steps are pending: {'; '.join(left[:NAMED_STEPS])}{more}. The playbook's later changes are also pending. "
        "Repair the host, and run the same playbook again. To check the cluster, run ansible-playbook playbooks/status.yml"
    )


def reboot_order(hosts: Mapping[str, Sequence[Member]]) -> list[str]:
    """Return master and ZooKeeper hosts in reboot order: unhealthy hosts first, then followers and standbys, then leaders.

    `hosts` maps each host to its ZooKeeper server and its master, in that order. The host of the leading master reboots last, so that
    Spark's leader changes only once.
    """

    def reboot_sort_key(host: str) -> tuple[bool, list[bool]]:
        return all(member.healthy for member in hosts[host] if member.wanted), [member.leader for member in reversed(hosts[host])]

    return sorted(hosts, key=reboot_sort_key)


def _build_step(request: Request, verb: str, state: str, members: Iterable[Member]) -> Step:
    hosts = tuple(member.host for member in members)
    more = f" and {len(hosts) - NAMED_HOSTS} more hosts" if len(hosts) > NAMED_HOSTS else ""
    return Step(f"{verb} the {SERVICES[request.service]} on {', '.join(hosts[:NAMED_HOSTS])}{more}", state, hosts)


def _build_start_step(request: Request, members: Iterable[Member]) -> Step:
    return replace(_build_step(request, "Start", "started", members), only_if_stopped=True)


def _has_peers(request: Request) -> bool:
    """Whether a member has peers that keep the service available while it is down."""
    return request.service in ELECTED and request.size > 1


def _needs_start(member: Member) -> bool:
    return not member.running or not member.enabled


def _plan_starts_and_restarts(request: Request, members: Sequence[Member]) -> Iterator[Step]:
    """Start stopped members, and restart stale members (converge) or all running members (restart)."""
    wanted = [member for member in members if member.wanted]
    former = [member for member in members if member.former and request.operation == "converge" and not request.keep_former]
    if request.stop_first:
        # Stop these ZooKeeper servers together. If some ran with the old server list and some with the new, two leaders could be elected.
        yield _build_step(request, "Stop", "stopped", (member for member in wanted if member.host in request.stop_first))
        wanted = [replace(member, running=False) if member.host in request.stop_first else member for member in wanted]
    due = [member for member in wanted if member.running and (member.stale or request.operation == "restart")]
    if request.service in ELECTED:
        yield from _plan_rolling_restart(request, wanted, due, former)
    else:
        yield from _plan_batched_restarts(request, wanted, due)
        yield _build_step(request, "Remove", "absent", former)


def _build_restart_step(request: Request, members: Sequence[Member]) -> Step:
    # With the state "started", the service_turn module restarts a service only if its configuration is still out of date at that
    # time. Prefer that state, so that a service that has restarted since the probe is not restarted again.
    by_checksums = request.operation == "converge" and all(member.stale for member in members)
    return _build_step(request, "Restart", "started" if by_checksums else "restarted", members)


def _plan_batched_restarts(request: Request, wanted: Sequence[Member], due: Sequence[Member]) -> Iterator[Step]:
    size = parse_batch_size(request.batch_size, request.size)
    stopped = list(filter(_needs_start, wanted))
    yield _build_start_step(request, (member for member in stopped if member.host in request.control_hosts))
    # A failure to start a worker-only host is not fatal. One host that was already down must not block changes to all other workers.
    yield replace(_build_start_step(request, (member for member in stopped if member.host not in request.control_hosts)), fatal=False)
    ordered = sorted(due, key=lambda member: member.healthy)
    for first in range(0, len(ordered), size):
        yield _build_restart_step(request, ordered[first : first + size])


def _plan_rolling_restart(request: Request, wanted: Sequence[Member], due: Sequence[Member], former: Sequence[Member]) -> Iterator[Step]:
    # `former` are the members that were removed from the inventory. A former master that does not use ZooKeeper's election always acts
    # as a leader. Remove such a master first, or the cluster would have two leaders when another master starts.
    replaceable = [member for member in former if request.recovery_mode == "ZOOKEEPER" and member.recovery_mode in ("ZOOKEEPER", "")]
    yield _build_step(request, "Remove", "absent", (member for member in former if member not in replaceable))
    # A master that still runs in the previous recovery mode does not take part in the election. Restart it before starting any other
    # master, or both would be leaders.
    outside = [member for member in due if request.service == "master" and member.recovery_mode != request.recovery_mode]
    for member in sorted(outside, key=lambda member: member.leader):
        yield replace(_build_restart_step(request, [member]), wait="responding")

    due = [member for member in due if member not in outside]
    unhealthy = [member for member in wanted if due and member.running and not member.healthy and member not in outside]
    yield from _plan_repair_steps(
        request, wanted, [member for member in unhealthy if member in due or not member.responding], outside + unhealthy
    )

    yield replace(_build_step(request, "Remove", "absent", replaceable), checked=True)
    for member in sorted((member for member in due if member.healthy), key=lambda member: member.leader):
        yield replace(_build_restart_step(request, [member]), checked=_has_peers(request))


def _plan_repair_steps(request: Request, wanted: Sequence[Member], broken: Sequence[Member], awaited: Sequence[Member]) -> Iterator[Step]:
    """Start stopped members and restart broken members.

    The first steps wait only until a process responds. A quorum or a leader may be impossible until all members are up.
    """
    old, first, rest = (set(group) for group in request.start_order) if request.start_order else (set(), set(), set())
    stopped = [member for member in wanted if _needs_start(member)]
    early = [member for member in stopped if member.host not in first | rest]
    yield replace(_build_start_step(request, early), wait="responding", repair=True)
    # Restart unresponsive members first. An unhealthy member that still responds often recovers as soon as its peers are back.
    for member in sorted(broken, key=lambda member: member.responding):
        yield replace(_build_restart_step(request, [member]), wait="responding", checked=_has_peers(request), repair=True)
    yield replace(_build_start_step(request, (member for member in stopped if member.host in first)), wait="responding")
    ready = {member.host for member in (*stopped, *awaited)} - rest | (old if rest else set())
    yield replace(_build_step(request, "Wait for", "ready", (member for member in wanted if member.host in ready)), repair=True)
    yield _build_start_step(request, (member for member in stopped if member.host in rest))


def _plan_start(request: Request, members: Sequence[Member]) -> Iterator[Step]:
    wanted = [member for member in members if member.wanted]
    yield replace(_build_start_step(request, filter(_needs_start, wanted)), fatal=request.reboot)
    if request.reboot:
        yield _build_step(request, "Wait for", "ready", wanted)


def _plan_stop(request: Request, members: Sequence[Member]) -> Iterator[Step]:
    if request.only_daemons:
        chosen = [member for member in members if member.daemons == request.only_daemons]
    else:
        chosen = [member for member in members if member.wanted or (member.former and request.with_former)]
    # The leader stops last, so that leadership does not move to a member that is about to stop.
    for leader in (False, True):
        group = [member for member in chosen if member.leader == leader]
        yield replace(
            _build_step(request, "Stop", "stopped", group),
            checked=request.reboot and _has_peers(request),
            repair=request.reboot and not any(member.healthy for member in group),
            fatal=request.strict or request.reboot,
        )


def _plan_removal(request: Request, members: Sequence[Member]) -> Iterator[Step]:
    former = [member for member in members if member.former]
    for group in [[member] for member in former] if request.service in ELECTED else [former]:
        yield _build_step(request, "Remove", "absent", group)


def _plan_leader_handover(request: Request, members: Sequence[Member]) -> Iterator[Step]:
    wanted = [member for member in members if member.wanted]
    leaders = [member for member in wanted if member.leader]
    elects = request.recovery_mode == "ZOOKEEPER" or (request.recovery_mode == "FILESYSTEM" and request.daemons == "sparkd")
    if not elects or len(leaders) != 1 or not any(member.status == "STANDBY" for member in wanted):
        states = ", ".join(f"{member.host} is {member.status or 'down'}" for member in wanted)
        raise PlanError(
            "A handover needs spark_recovery_mode ZOOKEEPER (with sparkd, also FILESYSTEM), one leader and a standby. "
            f"spark_recovery_mode is {request.recovery_mode}, and {states}."
        )
    yield replace(_build_restart_step(request, leaders), checked=True)


def _plan_safety_checks(request: Request, members: Sequence[Member]) -> Iterator[Step]:
    """Return the steps that check whether the members could stop safely, without stopping anything."""
    running = [member for member in members if member.wanted and member.running]
    if _has_peers(request):
        for member in running:
            yield replace(_build_step(request, "Check", "check", [member]), checked=True, repair=not member.healthy)
    elif request.service == "worker":
        yield replace(_build_step(request, "Check", "check", (member for member in running if member.daemons == "apache")), checked=True)
