"""Use a cluster status report to decide whether a drill may run, and to select its hosts and steps. No I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from ...module_utils.drills.scene import Refusal, Scene, step_to_dict
from ...module_utils.sparkd.core import memory_limits
from ...module_utils.sparkd.shared import byte_sizes
from .definitions import DRILLS
from .drill import APACHE, JOBS, NOBODY, SHELLS, SPARKD, SUBMISSIONS, Drill
from .soak.fault_sequence import DRILLS_AND_SOAK
from .steps import workers as steps_workers
from .steps.hold import hold_job_until_fault_step

#: The number of new single-core applications that a drill starts after recovery.
NEWCOMERS = 1
#: The default number of executors for the application that runs jobs during a drill.
FEW = 2


@dataclass(frozen=True)
class Request:
    """A request to run a drill. `settings` is described in the Scene class.

    On a real cluster (`lab` is false), the user must set `confirm` to the cluster name.
    """

    drill: str
    cluster: str
    lab: bool
    confirm: str = ""
    accept_driver_loss: bool = False
    #: True for a planned change of leader (playbooks/handover.yml), false for a test. A planned change needs no confirmation, runs no test
    #: applications, and does not require a fully healthy cluster.
    planned: bool = False
    shells: Sequence[str] = ()
    #: The memory per executor in Spark's notation, such as 512m.
    executor_memory: str = "512m"
    settings: Mapping[str, Any] = field(default_factory=dict)
    addresses: Mapping[str, str] = field(default_factory=dict)
    shared: bool = False
    kept_seat: str = ""  # The host on which the test load of an earlier drill is still running.
    key: str = ""
    run: Mapping[str, int] = field(default_factory=dict)
    job_limits: bool = False

    @property
    def executor_memory_mb(self) -> int:
        """The memory that the scheduler counts for each executor."""
        heap_mb = parse_size_mb(self.executor_memory)
        return int(memory_limits.process_memory_limit_mb(heap_mb, 1, {})) if self.job_limits else heap_mb


@dataclass(frozen=True)
class Plan:
    """The hosts, steps and checks of a drill. If `skip` is set, it explains why the cluster cannot run the drill."""

    drill: str
    title: str
    group: str
    fault: str
    ends: str
    kind: str
    victim: str = ""
    seat: str = ""
    standbys: list[str] = field(default_factory=list)
    masters: list[str] = field(default_factory=list)
    workers: list[str] = field(default_factory=list)
    servers: list[str] = field(default_factory=list)
    workers_count: int = 0
    load_cores: int = 0
    shells: list[str] = field(default_factory=list)
    load: list[str] = field(default_factory=list)
    steps: list[dict[str, Any]] = field(default_factory=list)
    arrange: list[dict[str, Any]] = field(default_factory=list)
    checks: list[str] = field(default_factory=list)
    expect: dict[str, Any] = field(default_factory=dict)
    #: The address under which Spark lists each host's worker and executors.
    addresses: dict[str, str] = field(default_factory=dict)
    skip: str = ""
    run: dict[str, int] = field(default_factory=dict)
    key: str = ""
    lab: bool = True
    #: The stage at which a job is held until the fault, or an empty string.
    stage: str = ""
    #: The requested spark-shells for which the surviving workers have no capacity.
    omitted_shells: list[str] = field(default_factory=list)
    #: Whether the workers must be restarted after the rollback.
    restart_workers: bool = False

    def as_dict(self) -> dict[str, Any]:
        """Return the plan as a dict."""
        return asdict(self)


def require_confirmation(request: Request) -> None:
    """Raise Refusal if the drill is unknown, or if it targets a real cluster and drill_confirm is not set to the cluster's name."""
    if request.drill not in DRILLS_AND_SOAK:
        raise Refusal(f"drill_name is {request.drill!r}, which is not a drill; valid names: {', '.join(sorted(DRILLS))}")
    if not request.lab and not request.planned and request.confirm != request.cluster:
        said = f"drill_confirm is {request.confirm!r}" if request.confirm else "drill_confirm is not set"
        raise Refusal(
            f"{said}: the drill {request.drill} disrupts the cluster {request.cluster!r}; pass -e drill_confirm={request.cluster}"
        )


def build_plan(request: Request, report: Mapping[str, Any]) -> Plan:
    """Return the plan for a drill. Raise Refusal if the drill is unsafe, and set Plan.skip if the cluster does not support it."""
    require_confirmation(request)
    drill, kind = DRILLS_AND_SOAK[request.drill], str(report["daemons"])
    if why := _skip_reason(drill, request, report):
        return Plan(drill.name, drill.title, drill.group, drill.fault, drill.expectations_for_daemons(kind).ends, kind, skip=why)
    if request.planned:
        _validate_handover(report)
    elif not report["healthy"]:
        back = (
            " If a drill that moved the master was interrupted, run ansible-playbook site.yml to move it back"
            if request.settings.get("moved_to")
            else ""
        )
        raise Refusal(f"the cluster is not healthy before the drill: {report['verdict']}. Run ansible-playbook playbooks/status.yml.{back}")
    alive, expected = int(report["workers"]["alive"]), int(report["workers"]["expected"]) - len(report["workers"].get("drained", ()))
    if alive > expected and not request.planned:
        raise Refusal(
            f"the leader lists {alive} workers, but the inventory has {expected}, so the drill cannot verify that all workers return."
            " Add the other workers to spark_workers, or stop them"
        )
    scene = _build_scene(drill, request, report)
    _require_no_drivers_at_risk(drill, request, report, () if request.planned else drill.lost(scene))
    load = [] if request.planned else list(drill.load)
    requested_shells = list(request.shells) if SHELLS in load else []
    shells = _select_shells_that_fit(drill, request, report, scene, requested_shells)
    stage = _stage_to_hold_job_at(drill, scene)
    hold = [hold_job_until_fault_step(scene, stage, drill.lost(scene)[0])] if stage else []
    of = drill.expectations_for_daemons(kind)
    moved = [str(request.settings["moved_to"])] if drill.needs.shared else []
    return Plan(
        drill=drill.name,
        title=drill.title,
        group=drill.group,
        fault=drill.fault,
        ends=of.ends,
        kind=kind,
        victim=scene.leader,
        seat=scene.seat,
        standbys=list(scene.standbys),
        masters=[*scene.masters, *moved],
        workers=list(scene.workers),
        servers=list(scene.servers),
        workers_count=alive if request.planned else expected,
        load_cores=1 if request.planned else _choose_load_core_count(drill, request, report, scene, shells),
        shells=shells,
        load=load,
        steps=[] if request.planned else [step_to_dict(step) for step in (*hold, *drill.steps(scene))],
        arrange=[] if request.planned or drill.arrange is None else [step_to_dict(step) for step in drill.arrange(scene)],
        checks=_select_applicable_checks(drill, scene, load, shells),
        addresses={host: scene.spark_address_of_host(host) for host in request.addresses},
        expect=_expected_outcome(drill, scene, moved),
        run=dict(request.run),
        key=request.key,
        lab=request.lab,
        stage=stage,
        omitted_shells=requested_shells[len(shells) :],
        restart_workers=_must_restart_workers(drill, scene),
    )


def _stage_to_hold_job_at(drill: Drill, scene: Scene) -> str:
    """Return the stage at which a job is held. No job is held unless the fault takes down one worker and leaves another."""
    return str(drill.stage) if drill.lost(scene) and len(scene.workers) > 1 else ""


def _must_restart_workers(drill: Drill, scene: Scene) -> bool:
    """Return whether the workers would be slow to register with a master that the drill keeps down until its end.

    After six attempts, an Apache worker of Spark 3 retries only every 30 to 90 s, and no setting changes that. A restart loses no further
    work, because a master without recovery kills the executors and drivers of a worker that registers again.
    """
    return drill.ends == NOBODY and scene.daemons == APACHE and str(scene.settings.get("spark_version")).startswith("3.")


def describe_planned_actions(plan: Mapping[str, Any]) -> list[str]:
    """Return a description of each planned step, except for steps that only wait or observe."""
    steps = [step for step in [*plan["arrange"], *plan["steps"]] if step["do"] not in ("wait", "look", "pause")]
    return [f"{step['what']}{f' ({host})' if (host := step.get('host')) else ''}" for step in steps]


# --- Cluster requirements ---


def _hosts_with_role(report: Mapping[str, Any], role: str) -> tuple[str, ...]:
    """Return the hosts that have a role, excluding drained workers."""
    roles = [(host["name"], one) for host in report["hosts"] for one in host["roles"] if one["role"] == role]
    return tuple(name for name, one in roles if one.get("state") != "drained")


def _managed_zookeeper_servers(report: Mapping[str, Any]) -> tuple[str, ...]:
    ensemble = report["ensemble"]
    return () if not ensemble or ensemble.get("external") else tuple(ensemble.get("states") or ())


def _has_leader_election(report: Mapping[str, Any]) -> bool:
    """Return whether the masters elect a leader. sparkd masters can also do so through a shared directory."""
    return report["recovery_mode"] == "ZOOKEEPER" or (report["daemons"], report["recovery_mode"]) == (SPARKD, "FILESYSTEM")


def _skip_reason(drill: Drill, request: Request, report: Mapping[str, Any]) -> str:
    """Return why the cluster does not support the drill, or an empty string if it does."""
    needs, kind, mode = drill.needs, str(report["daemons"]), str(report["recovery_mode"])
    masters, workers_, servers = (len(_hosts_with_role(report, role)) for role in ("master", "worker", "zookeeper"))
    servers = len(_managed_zookeeper_servers(report)) or servers
    if request.planned:
        return ""
    if kind not in needs.kinds:
        return f"the drill {drill.name} does not apply to spark_daemons {kind}; it needs {' or '.join(needs.kinds)}"
    if kind in drill.lab_only and not request.lab:
        both = set(drill.lab_only) >= {SPARKD, APACHE}
        why = "its fault can only be injected there" if both else f"with {kind} it can produce two leaders, which may harm applications"
        return f"the drill {drill.name} runs only in the lab: {why}; this inventory has no lab_name"
    if masters < needs.masters_min:
        return f"the cluster has {masters} master(s), the drill {drill.name} needs {needs.masters_min}: add a host to spark_masters"
    if masters > needs.masters_max:
        return f"the cluster has {masters} masters, the drill {drill.name} supports at most {needs.masters_max}"
    if mode not in needs.modes and not (
        _has_leader_election(report) and "ZOOKEEPER" in needs.modes and not needs.servers_min and masters > 1
    ):
        return f"spark_recovery_mode is {mode}, the drill {drill.name} needs {' or '.join(needs.modes)}"
    if workers_ < needs.workers_min:
        return f"the cluster has {workers_} worker(s), the drill {drill.name} needs {needs.workers_min}: add a host to spark_workers"
    if workers_ > needs.workers_max:
        return f"the cluster has {workers_} workers, the drill {drill.name} supports at most {needs.workers_max}: it kills them one by one"
    if servers < needs.servers_min or (needs.servers_min and not _managed_zookeeper_servers(report)):
        return (
            f"the cluster has {len(_managed_zookeeper_servers(report))} managed ZooKeeper server(s), "
            f"the drill {drill.name} needs {needs.servers_min}"
        )
    if needs.shared and not (request.shared and request.settings.get("moved_to")):
        return (
            f"the drill {drill.name} needs one recovery directory on two hosts, a second host for the master, and inventories hosts.yml and"
            " moved.yml in the same directory: see inventory/shared for an example"
        )
    return ""


def _validate_handover(report: Mapping[str, Any]) -> None:
    """Raise Refusal if no standby could take over."""
    if not _has_leader_election(report):
        raise Refusal(f"spark_recovery_mode is {report['recovery_mode']}; a handover needs ZOOKEEPER")
    if not report["leader"]:
        raise Refusal(f"there is not exactly one leader: {report['verdict']}")
    if not report["standbys"]:
        raise Refusal(
            f"no standby is available to take over from {report['leader']}; for the cause, run ansible-playbook playbooks/status.yml"
        )
    ensemble = report["ensemble"]
    if ensemble and ensemble["checked"] and not ensemble["quorum"]:
        raise Refusal("the ensemble has no quorum, so no leader can be elected: run ansible-playbook playbooks/status.yml")


def _require_no_drivers_at_risk(drill: Drill, request: Request, report: Mapping[str, Any], lost: Sequence[str]) -> None:
    """Raise Refusal if the cluster has active drivers that the drill could destroy, unless the user set accept_driver_loss.

    Drivers are at risk in two cases. The Apache daemons can lose drivers in a failover. Drivers also die on the workers that the drill
    kills (`lost`), and only supervised drivers are restarted.
    """
    untouched = "latch_untouched" in drill.checks and "latch_untouched" not in drill.apache.without
    why = ""
    if report["daemons"] == APACHE and not untouched:
        why = "that the Apache daemons may lose or run twice in a failover"
    elif lost and not request.lab:
        why = f"and the drill kills all work on {', '.join(lost)}, after which only supervised drivers restart"
    if report["drivers"] and why and not request.accept_driver_loss:
        names = ", ".join(driver["id"] for driver in report["drivers"][:5])
        raise Refusal(
            f"the leader lists {report.get('driver_count', len(report['drivers']))} active driver(s) ({names}) {why};"
            " wait for them to finish, or pass -e accept_driver_loss=true"
        )


# --- Host selection and capacity ---


def _build_scene(drill: Drill, request: Request, report: Mapping[str, Any]) -> Scene:
    """Build the Scene, which lists the cluster's hosts by role.

    The host that polls the cluster and runs the test applications should be unaffected by the fault. The fault's target hosts are
    therefore determined first, and the polling host is chosen afterwards.
    """
    ensemble = report["ensemble"] or {}
    known: dict[str, Any] = {
        "daemons": str(report["daemons"]),
        "recovery_mode": str(report["recovery_mode"]),
        "lab": request.lab,
        "leader": str(report["leader"]),
        "masters": _hosts_with_role(report, "master"),
        "standbys": tuple(report["standbys"]),
        "workers": _hosts_with_role(report, "worker"),
        "servers": _managed_zookeeper_servers(report),
        "ensemble_leader": str(ensemble.get("leader") or ""),
        "addresses": dict(request.addresses),
        "settings": dict(request.settings),
    }
    bare = Scene(seat="", **known)
    hit = {"leader": bare.leader, "worker": steps_workers.choose_target_worker(bare) if bare.workers else ""}
    taken = {hit[part] for part in drill.hits}
    return Scene(
        seat=choose_observer_host(report, taken, (bare.leader, *(hit.values() if drill.group == "workers" else ())), request.kept_seat),
        **known,
    )


def choose_observer_host(report: Mapping[str, Any], taken: set[str], unwanted: Sequence[str], kept: str = "") -> str:
    """Return the host that polls the cluster and runs the test applications during the drill.

    The host must be reachable, have Spark installed, and not be in `taken`. Raise Refusal if there is no such host.

    The first choice is `kept`, the host on which an earlier drill's test applications still run. After that, prefer hosts that are not in
    `unwanted`, then hosts without a master, then client hosts.
    """

    def observer_host_rank(host: Mapping[str, Any]) -> tuple[bool, int, bool, bool] | None:
        roles = {role["role"] for role in host["roles"]}
        name = host["name"]
        if name in taken or not host["reachable"] or not roles & {"client", "worker", "master"}:
            return None
        return (name != kept, unwanted.count(name), "master" in roles, "client" not in roles)

    ranked = sorted((place, number) for number, host in enumerate(report["hosts"]) if (place := observer_host_rank(host)) is not None)
    if not ranked:
        raise Refusal(f"no host other than {', '.join(sorted(taken))} can run the observer; a drill needs a second host with Spark")
    return str(report["hosts"][ranked[0][1]]["name"])


def parse_size_mb(text: str) -> int:
    """Convert a size in Spark's notation to MiB. Raise Refusal if the size is invalid."""
    if not byte_sizes.is_memory_size(text.strip()):
        raise Refusal(f"drill_executor_memory is {text!r}: write a whole number followed by k, m, g or t, like 512m")
    return int(byte_sizes.parse_size(text)) >> 20


def _surviving_executor_slots(drill: Drill, request: Request, report: Mapping[str, Any], left: tuple[int, int]) -> int:
    """Return how many executors fit beside the submissions on the surviving workers, whose cores and MiB are in `left`."""
    cores = left[0] - report["cores_used"]
    by_memory = (left[1] - report["memory_used_mb"]) // request.executor_memory_mb
    return int(min(cores, by_memory)) - int(SUBMISSIONS in drill.load)


def _select_shells_that_fit(drill: Drill, request: Request, report: Mapping[str, Any], scene: Scene, shells: list[str]) -> list[str]:
    """Return the spark-shells that fit on the surviving workers beside the test application, which takes precedence."""
    left = _surviving_worker_capacity(report, drill.lost(scene))
    if left is None:
        return shells
    spare = _surviving_executor_slots(drill, request, report, left) - _minimum_executor_count(drill, scene)
    return shells[: max(0, spare)]


def _choose_load_core_count(drill: Drill, request: Request, report: Mapping[str, Any], scene: Scene, shells: list[str]) -> int:
    """Return the number of single-core executors for the test load. Raise Refusal if the cluster lacks capacity for the drill."""
    submitted = int(SUBMISSIONS in drill.load)
    less = " pass -e '{\"drill_shells\": []}'," if shells else ""
    others = NEWCOMERS + len(shells) + submitted
    free = report["cores"] - report["cores_used"]
    if free < others + 1:
        raise Refusal(
            f"the cluster has {free} free core(s), the drill's applications need {others + 1}: stop an application,{less} or add a worker "
            "(or spark_worker_cores)"
        )
    wanted = _minimum_executor_count(drill, scene)
    # The drill's checks need `wanted` executors. Use at least FEW, but no more than the number of workers or of spare cores.
    load: int = max(1, min(len(scene.workers), free - others, max(wanted, FEW)))
    left = _surviving_worker_capacity(report, drill.lost(scene))
    if left is not None:
        # The fault kills some workers, and their executors must restart on the surviving workers (`left`), so check the capacity of the
        # survivors. The application that the drill starts after the recovery is not counted here.
        slots = _surviving_executor_slots(drill, request, report, left) - len(shells)
        if slots < 1:
            raise Refusal(
                f"without {', '.join(drill.lost(scene))} the workers have {left[0]} core(s) and {left[1]} MiB, which is not enough for an"
                f" additional executor: stop an application,{less} or raise spark_worker_cores or spark_worker_memory"
            )
        load = min(load, slots)
    if load < wanted:
        raise Refusal(
            f"there is capacity for {load} executor(s), but the drill needs {wanted} to test both affected and unaffected workers:"
            f" stop an application,{less} or raise spark_worker_cores or spark_worker_memory"
        )
    _require_executor_memory(request, report, load + others - (0 if report["daemons"] == APACHE else submitted))
    return load


def _minimum_executor_count(drill: Drill, scene: Scene) -> int:
    """Return the minimum number of executors for the test application.

    To show that a fault kills only the expected executors, the application needs executors on both affected and unaffected workers.
    An application cannot choose its workers, so it needs as many executors as there are workers.
    """
    lost = set(drill.lost(scene))
    if "executors_lost" not in drill.checks or lost >= set(scene.workers):
        return 1
    return len(scene.workers) if lost or drill.group == "workers" else 1


def _surviving_worker_capacity(report: Mapping[str, Any], lost: Sequence[str]) -> tuple[int, int] | None:
    """Return the cores and MiB of the surviving workers, or None if the fault kills no workers or all workers."""
    left = [one for host in report["hosts"] for one in host["roles"] if one["role"] == "worker" and host["name"] not in lost]
    if not left or not lost:
        return None
    return sum(one.get("cores") or 0 for one in left), sum(one.get("memory_mb") or 0 for one in left)


def _require_executor_memory(request: Request, report: Mapping[str, Any], executors: int) -> None:
    """Raise Refusal if the workers lack free memory for all of the drill's executors."""
    needed = executors * request.executor_memory_mb
    free = report["memory_mb"] - report["memory_used_mb"]
    if free < needed:
        raise Refusal(
            f"the workers have {free} MiB of memory free, the drill's {executors} executors need {needed}: stop an application, raise "
            f"spark_worker_memory, or lower drill_executor_memory ({request.executor_memory} now)"
        )


# --- Expected results ---

_CHECKS_BY_LOAD = {
    JOBS: ("jobs_failed", "executors_lost", "work_moved", "job_stall", "running_goes_on", "cores_same", "memory_same"),
    SHELLS: ("shell_answers", "shell_sessions", "shell_answer"),
    SUBMISSIONS: (
        "submissions_failed",
        "submissions_lost",
        "submissions_twice",
        "submissions_unfinished",
        "states_wrong",
        "first_submission",
        "new_submission",
    ),
}


def _select_applicable_checks(drill: Drill, scene: Scene, load: Sequence[str], shells: Sequence[str]) -> list[str]:
    """Return the checks that apply to this cluster and test load."""
    there = [part for part in load if part != SHELLS or shells]
    absent = {check for part, checks in _CHECKS_BY_LOAD.items() if part not in there for check in checks} | set(
        drill.expectations_for_daemons(scene.daemons).without
    )
    # Two checks need a surviving worker, so skip them if the fault kills all workers. Drills in the "work" group are an exception. They
    # list every worker as a possible target, but kill at most one, which is chosen at run time.
    if set(drill.lost(scene)) >= set(scene.workers) and drill.group != "work":
        absent |= {"executors_lost", "work_moved"}
    if not _stage_to_hold_job_at(drill, scene):
        absent.add("lost_tasks")
    # A planned change of leader runs no test applications (`load` is empty), and these checks do not apply to it.
    absent |= set() if load else {"newcomer", "all_back", "left_behind", "old_leader_standby", "leader_changes"}
    # Insert the extra checks for this daemon implementation after the check "one_leader", or at the start if the drill has no such check.
    place = drill.checks.index("one_leader") + 1 if "one_leader" in drill.checks else 0
    checks = (*drill.checks[:place], *drill.expectations_for_daemons(scene.daemons).also, *drill.checks[place:])
    return [check for check in checks if check not in absent]


def _expected_outcome(drill: Drill, scene: Scene, moved: Sequence[str]) -> dict[str, Any]:
    """Return the drill's expected outcome, such as the final leader and the hosts that lose executors. All drills use the same keys."""
    of = drill.expectations_for_daemons(scene.daemons)
    return {
        "ends": of.ends,
        "changes": list(of.changes or drill.changes),
        "lost_on": list(drill.lost(scene)),
        "outage": drill.outage,
        "held": drill.held,
        "rounds": drill.rounds,
        "down": [scene.leader] if moved or of.ends == NOBODY else [],
        "workers": len(scene.workers),
    }
