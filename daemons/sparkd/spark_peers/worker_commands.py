"""Send the scheduler's launch and kill commands to Apache Spark's JVM Workers.

The master stores a driver's state as RUNNING before it sends the launch command. This guarantees that an unsupervised driver never starts
twice. If the leader fails between these two steps, the driver never starts and its final state is ERROR.
Source: org.apache.spark.deploy.worker.Worker.
"""

from __future__ import annotations

import json
import logging
from collections import OrderedDict
from dataclasses import dataclass, field, replace

from ..core import effects as fx
from ..core import events as ev
from ..core.scheduling.queues import driver_id_and_queue_properties
from ..core.values import ApplicationDescription, ProcessRef, ProcessReport, WorkerInfo
from ..errors import NotAlive, NotDurable
from ..rpc.spark import codec
from ..rpc.spark import messages as sm
from ..rpc.spark.env import Peer
from .descriptions import to_spark_driver_description
from .interface import GatewayEnv, GatewayMaster

log = logging.getLogger(__name__)

ENDPOINT = "Worker"
DESCRIPTIONS = 200  # Maximum number of decoded application descriptions to cache.


def encode_driver_attempt_id(ref: ProcessRef) -> str:
    """Return the driver id to send to a JVM worker for one run (attempt) of a driver.

    Each restart of a driver needs its own id, because the worker names the driver's directory after the id.
    """
    return ref.owner if ref.number == 1 else f"{ref.owner}.{ref.number}"


def parse_driver_attempt_id(driver_id: str) -> ProcessRef:
    """Parse the driver id that a JVM worker reports into sparkd's driver id and run number.

    This is the inverse of encode_driver_attempt_id.
    """
    owner, dot, number = driver_id.rpartition(".")
    if dot and number.isascii() and number.isdigit() and 1 < int(number) < 10**9:
        return ProcessRef("driver", owner, int(number))
    return ProcessRef("driver", driver_id, 1)


@dataclass(slots=True, eq=False)
class Session:
    """A JVM worker and its current connection. The master accepts reports about this worker only on this connection."""

    info: WorkerInfo
    peer: Peer
    # The master address that the worker sent in RegisterWorker, or None if the master contacted the worker first with MasterChanged.
    master_address: sm.Address | None = None
    dialled: bool = False  # True if the master opened the connection, which proves that the peer listens at the worker's address.
    # True if the worker is new to the master. A new worker has no processes to report, so the master confirms the registration as soon as
    # the registration is stored.
    fresh: bool = False
    reported: bool = False  # True once the scheduler has received the worker's complete process list.
    accepted: bool = False  # True once the scheduler has accepted the worker's registration.
    closed: bool = False
    asked_s: float = 0.0  # The event loop time of the last request for the worker's process list.
    #: Drivers whose launch command has not been sent yet, because their RUNNING state is still being stored. Send the command only if the
    #: driver is still in this set. Do not rely on `closed`: if the worker registers again on the same connection, this Session is closed,
    #: but the new Session shares this set and the launch is still valid.
    starting: set[ProcessRef] = field(default_factory=set)


class WorkerCommands:
    """Sends commands to the JVM workers of one master."""

    def __init__(self, port: GatewayMaster, env: GatewayEnv) -> None:
        self._port, self._env = port, env
        self._descriptions: OrderedDict[str, sm.Opaque] = OrderedDict()  # An LRU cache, keyed by application id.

    def master_url(self) -> str:
        """Return this master's URL, which is included in executor commands. A worker ignores commands with another master's URL."""
        return self._port.address().url

    def send_application_finished(self, session: Session, app_id: str) -> None:
        """Notify a worker that an application has finished."""
        self._descriptions.pop(app_id, None)
        session.peer.send(ENDPOINT, sm.ApplicationFinished(app_id))

    def kill_process(self, session: Session, ref: ProcessRef) -> None:
        """Kill a process. A worker ignores the command if it does not have the process."""
        if ref in session.starting:  # The launch command has not been sent yet, so cancelling it is enough.
            session.starting.discard(ref)
            self._port.post_event(
                ev.ProcessChanged(session.info.id, ProcessReport(ref, "KILLED", 0, 0, message="killed before it started"))
            )
        elif ref.kind == "executor":
            session.peer.send(ENDPOINT, sm.KillExecutor(self.master_url(), ref.owner, ref.number))
        else:
            session.peer.send(ENDPOINT, sm.KillDriver(encode_driver_attempt_id(ref)))

    def launch_executor(self, session: Session, effect: fx.LaunchExecutor) -> None:
        """Start an executor. It is reported as FAILED if the command cannot be encoded for this worker."""
        ref = effect.ref
        try:
            described = self._load_app_description_graph(ref.owner, effect.description)
            what = (effect.profile_id, described, effect.cores, effect.memory_mb, effect.resources)
            session.peer.send(ENDPOINT, sm.LaunchExecutor(self.master_url(), ref.owner, ref.number, *what))
        except ValueError as error:  # For example, the worker has registered again with a different Spark version.
            self._report_launch_failure(session, ref, "FAILED", error)

    def _load_app_description_graph(self, app_id: str, description: ApplicationDescription) -> sm.Opaque:
        """Return an application's description as the Java object graph that its driver sent. Raises ValueError."""
        known = self._descriptions.get(app_id)
        if known is None:
            known = codec.decode_app_description(description.payload, self._env.lines).opaque
            if known is None:
                raise ValueError(f"application {app_id} was not registered over Spark's RPC")
            self._descriptions[app_id] = known
            if len(self._descriptions) > DESCRIPTIONS:
                self._descriptions.popitem(last=False)
        else:
            self._descriptions.move_to_end(app_id)
        return known

    def _report_launch_failure(self, session: Session, ref: ProcessRef, state: str, error: Exception) -> None:
        log.error("event=not_launched worker=%s process=%s why=%s", json.dumps(session.info.id), ref, json.dumps(str(error)))
        self._port.post_event(ev.ProcessChanged(session.info.id, ProcessReport(ref, state, 0, 0, exit_code=1, message=str(error))))

    def launch_driver(self, session: Session, effect: fx.LaunchDriver) -> None:
        """Store the driver's state as RUNNING, and then send the launch command to the worker."""
        session.starting.add(effect.ref)
        self._env.spawn_task(self._store_state_and_launch_driver(session, effect))

    async def _store_state_and_launch_driver(self, session: Session, effect: fx.LaunchDriver) -> None:
        ref = effect.ref
        try:
            properties = {
                **effect.description.properties,
                **driver_id_and_queue_properties(ref.owner, effect.description.queue, ref.number),
            }
            desc = to_spark_driver_description(replace(effect.description, properties=properties))
        except ValueError as error:
            session.starting.discard(ref)
            self._report_launch_failure(session, ref, "ERROR", error)
            return
        shape = (effect.description.cores, effect.description.memory_mb)
        self._port.post_event(ev.ProcessChanged(session.info.id, ProcessReport(ref, "RUNNING", *shape, resources=effect.resources)))
        try:
            await self._port.barrier()
        except (NotAlive, NotDurable) as error:
            log.warning("event=launch_given_up driver=%s why=%s", ref, json.dumps(str(error)))
            self.requeue_unlaunched_driver(session, ref, f"the driver's launch could not be stored: {error}")
            return
        if ref in session.starting:
            session.starting.discard(ref)
            session.peer.send(ENDPOINT, sm.LaunchDriver(encode_driver_attempt_id(ref), desc, effect.resources))

    def requeue_unlaunched_driver(self, session: Session, ref: ProcessRef, why: str) -> None:
        """Return a driver to the queue if its launch command has not been sent."""
        if ref in session.starting:
            session.starting.discard(ref)
            self._port.post_event(ev.ProcessChanged(session.info.id, ProcessReport(ref, "SUBMITTED", 0, 0, message=why)))
