"""Handle requests from spark-submit in cluster mode: submit, status, kill and clear.

spark-submit sends each request once to every configured master. It ignores responses that start with "Current state is not alive", and
waits forever if it gets no other response. During a failover, all masters would send that response. A standby therefore holds the request
for a few seconds, and processes the request if it becomes the leader in that time. If spark-submit disconnects, the standby drops the
request, because the previous leader may already have rejected it.
Source: org.apache.spark.deploy.Client (ClientEndpoint), org.apache.spark.deploy.master.Master.receiveAndReply.
"""

from __future__ import annotations

import asyncio
import hashlib
import json
import logging
import time
from dataclasses import replace

from .. import audit
from ..core.drivers import NO_SUCH_DRIVER
from ..core.entities import Driver
from ..core.ownership import may_kill_or_pause_work, may_read_work
from ..core.requests import RequestIndex
from ..core.states import DriverState, MasterStatus
from ..core.submitter import describe_submitter, user_name_from_environment
from ..errors import NotAlive, NotDurable, interrupted_request_advice
from ..http.interfaces import build_and_wait_for_commit
from ..rpc.spark import messages as sm
from ..rpc.spark.env import Peer
from .descriptions import InvalidSubmission, from_spark_driver_description
from .detect_version import SparkVersionUnknown, candidate_versions, worker_spark_versions
from .interface import GatewayEnv, GatewayMaster
from .permissions import peer_user_name

log = logging.getLogger(__name__)

#: Seconds that a standby keeps a request waiting in case it becomes the leader. This must be less than spark-submit's spark.rpc.askTimeout
#: of 10 s.
KEPT_S = 8.0
#: Seconds to wait before retrying a submission that was interrupted by a loss of leadership.
AGAIN_S = 0.05
#: Maximum number and total serialized bytes of the requests that wait for this master to become the leader. Further requests are answered
#: immediately. A decoded request uses up to 60 times its serialized size.
KEPT, KEPT_BYTES = 200, 4 * 1024 * 1024
#: A submission is a duplicate if the same client address sent an identical submission within this many seconds. Duplicates occur because
#: spark-submit sends each request to all masters.
SAME_S = 300.0
#: Seconds that a new leader waits before it processes a request that it received as a standby. The previous leader received the same
#: request and may have rejected it. In that case, spark-submit exits during this delay, and the new leader drops the request.
EXIT_S = 1.0

CHECK_FIRST = "Check the list of drivers before you submit it again."
UNCERTAIN = f"This master lost leadership before the store confirmed the submission. The next leader may or may not have it. {CHECK_FIRST}"
DISCONNECTED = "The client disconnected before its request was carried out."


def _describe_failure(driver: Driver) -> str | None:
    """Return the `exception` field of a status response. spark-submit exits with an error only if that field is set."""
    if not driver.state.is_final or driver.state is DriverState.FINISHED:
        return None
    return f"{driver.id} is {driver.state}: {driver.message or 'no reason was recorded'}"


class Clients:
    """Handles requests from spark-submit. Each public method returns the response to send."""

    def __init__(self, port: GatewayMaster, env: GatewayEnv) -> None:
        self._port, self._env = port, env
        self._kept = self._kept_bytes = 0
        self.refused = 0

    async def submit_driver(self, peer: Peer, message: sm.RequestSubmitDriver, stream: bytes) -> sm.SubmitDriverResponse:
        """Queue a driver, and respond once it is stored."""
        try:
            description = from_spark_driver_description(message.driver_description, "", stream)
        except InvalidSubmission as error:
            return self._reject_submission(peer, str(error))
        claimed = audit.current_actor().claimed = user_name_from_environment(description.environment)
        description = replace(
            description, owner=peer_user_name(peer), submitted_by=peer_user_name(peer) or describe_submitter("", claimed, peer.host)
        )
        end = time.monotonic() + KEPT_S
        uncertain = False  # True if any attempt may have been stored.
        while True:
            if not await self._wait_for_leadership(end, len(stream), peer):
                end = 0.0
            try:
                # Recompute the Spark version and the request id for each attempt, because both depend on the leader's state.
                asked = replace(description, spark_line=await self._select_spark_version(peer))
                if peer.is_closing:
                    return sm.SubmitDriverResponse(self._master_endpoint_ref(), False, None, DISCONNECTED)
                answer = await self._port.submit(asked, self._deduplication_request_id(peer, stream))
                break
            except SparkVersionUnknown as error:
                return self._reject_submission(peer, UNCERTAIN if uncertain else str(error))
            except NotAlive as error:
                uncertain |= error.uncertain
                if time.monotonic() < end and not peer.is_closing and (peer.address is not None or not uncertain):
                    await asyncio.sleep(AGAIN_S)  # Retry, because this master may become the leader again.
                    continue
                # The submission may have been stored. Avoid the response "Current state is not alive", which implies that it was not.
                if uncertain:
                    return self._reject_submission(peer, UNCERTAIN)
                return sm.SubmitDriverResponse(
                    self._master_endpoint_ref(), False, None, f"{error}. Can only accept driver submissions in ALIVE state."
                )
            except NotDurable as error:
                if uncertain or error.uncertain:
                    return self._reject_submission(peer, f"The submission may or may not have been stored: {error}. {CHECK_FIRST}")
                return self._reject_submission(peer, f"The submission could not be stored and was not accepted: {error}")
        if not answer.ok:
            return self._reject_submission(peer, answer.message)
        return sm.SubmitDriverResponse(self._master_endpoint_ref(), True, answer.id, answer.message)

    async def _select_spark_version(self, peer: Peer) -> str:
        """Return the Spark version on which to run a submitted driver. Raises SparkVersionUnknown.

        The version must match the client's messages, and a version that is installed on the workers is preferred.
        """
        known = worker_spark_versions(self._port.in_memory_cluster())
        line = self._env.guess_spark_version(peer, known)
        if len(candidate_versions(peer, known)) > 1 and self._env.needs_version_probe(
            peer
        ):  # Probe only if workers offer several matching versions.
            found = await self._env.probe_spark_version(peer, known)
            line = found if found in known else line
        return line

    def _reject_submission(self, peer: Peer, why: str) -> sm.SubmitDriverResponse:
        self.refused += 1
        if not audit.current_actor().recorded:
            audit.record("submit", "", "rejected", why)
        log.warning("event=submission_refused client=%s why=%s", peer.name, json.dumps(why[:500]))
        return sm.SubmitDriverResponse(self._master_endpoint_ref(), False, None, why)

    def _deduplication_request_id(self, peer: Peer, stream: bytes) -> str:
        """Return a request id for deduplication. All masters compute the same id for one submission from one client process."""
        if peer.address is None:
            return ""
        digest = hashlib.sha256(f"{peer.address} ".encode() + stream).hexdigest()[:32]
        cluster = self._port.in_memory_cluster()
        requests = cluster.request_id_index if cluster is not None else RequestIndex()
        return requests.rpc_request_id(digest, int(time.time() * 1000), int(SAME_S * 1000), peer_user_name(peer))

    async def handle_driver_status_request(self, message: sm.RequestDriverStatus, peer: Peer | None = None) -> sm.DriverStatusResponse:
        """Return a driver's status.

        A standby must set the `exception` field of its response. If the field is empty, spark-submit reports that the driver does not
        exist, and exits.
        """
        return await build_and_wait_for_commit(self._port, lambda: self._build_driver_status(message.driver_id, peer))

    def _build_driver_status(self, driver_id: str, peer: Peer | None) -> sm.DriverStatusResponse:
        cluster = self._port.cluster()
        if cluster is None:
            return sm.DriverStatusResponse(False, exception=f"{self._not_leader_error()}. Can only request driver status in ALIVE state.")
        driver = cluster.find_driver(driver_id)
        if driver is None or (peer is not None and peer.user is not None and not may_read_work(peer.user, driver.description.owner)):
            return sm.DriverStatusResponse(False)
        # `deploy.Client kill` also polls the status, and must not fail because its request has succeeded.
        has_requested_kill = peer is not None and peer.killed_driver == driver.id
        failure = None if has_requested_kill else _describe_failure(driver)
        return sm.DriverStatusResponse(True, str(driver.state), driver.worker_id or None, driver.worker_address or None, failure)

    async def kill_driver(self, message: sm.RequestKillDriver, peer: Peer | None = None) -> sm.KillDriverResponse:
        """Kill a driver."""
        if peer is not None:
            peer.killed_driver = message.driver_id
        await self._wait_for_leadership(time.monotonic() + KEPT_S, peer=peer)
        if peer is not None and peer.is_closing:
            return sm.KillDriverResponse(self._master_endpoint_ref(), message.driver_id, False, DISCONNECTED)
        cluster = self._port.in_memory_cluster()
        driver = cluster.drivers.get(message.driver_id) if cluster is not None else None
        if (
            driver is not None
            and peer is not None
            and peer.user is not None
            and not may_kill_or_pause_work(peer.user, driver.description.owner)
        ):
            audit.record("kill", driver.id, "rejected", "the driver belongs to another user")
            if self._port.status() is MasterStatus.ALIVE:
                return sm.KillDriverResponse(self._master_endpoint_ref(), driver.id, False, NO_SUCH_DRIVER.format(driver.id))
            return sm.KillDriverResponse(
                self._master_endpoint_ref(), driver.id, False, f"{self._not_leader_error()}. Can only kill drivers in ALIVE state."
            )
        try:
            answer = await self._port.kill_driver(message.driver_id)
        except NotAlive as error:
            return sm.KillDriverResponse(
                self._master_endpoint_ref(),
                message.driver_id,
                False,
                f"{error}. Can only kill drivers in ALIVE state.{interrupted_request_advice(error)}",
            )
        except NotDurable as error:
            return sm.KillDriverResponse(
                self._master_endpoint_ref(), message.driver_id, False, f"{error}{interrupted_request_advice(error)}"
            )
        return sm.KillDriverResponse(self._master_endpoint_ref(), message.driver_id, answer.ok, answer.message)

    async def kill_all_drivers(self) -> sm.KillAllDriversResponse:
        """Kill all drivers."""
        try:
            answer = await self._port.kill_all()
        except NotAlive as error:
            return sm.KillAllDriversResponse(
                self._master_endpoint_ref(), False, f"{error}. Can only kill drivers in ALIVE state.{interrupted_request_advice(error)}"
            )
        except NotDurable as error:
            return sm.KillAllDriversResponse(self._master_endpoint_ref(), False, f"{error}{interrupted_request_advice(error)}")
        return sm.KillAllDriversResponse(self._master_endpoint_ref(), answer.ok, answer.message)

    async def clear_completed_jobs(self) -> bool:
        """Remove completed drivers and applications."""
        try:
            return (await self._port.clear_completed()).ok
        except (NotAlive, NotDurable):
            return False

    def is_ready_for_submissions(self) -> bool:
        """Return whether this master accepts submissions, like the REST API's readyz endpoint."""
        return self._port.status() is MasterStatus.ALIVE

    def _master_endpoint_ref(self) -> sm.Ref:
        return self._env.endpoint_ref("Master")

    def _not_leader_error(self) -> NotAlive:
        status = self._port.status()
        return NotAlive(MasterStatus.STANDBY if status is MasterStatus.ALIVE else status, None)

    async def _wait_for_leadership(self, end: float, size: int = 0, peer: Peer | None = None) -> bool:
        """Wait until this master becomes the leader, the client disconnects, or the deadline `end` (time.monotonic) passes.

        `size` is the request's size in bytes. Return False without waiting if the waiting requests would exceed KEPT or KEPT_BYTES.
        """
        if self._port.status() is MasterStatus.ALIVE:
            return True
        if self._kept >= KEPT or self._kept_bytes + size > KEPT_BYTES:
            return False
        self._kept += 1
        self._kept_bytes += size
        other_leader = False  # True if another master was the leader during the wait. The client sent this request to that master too.
        try:
            while self._port.status() is not MasterStatus.ALIVE and (left := end - time.monotonic()) > 0:
                if peer is not None and peer.is_closing:
                    break
                other_leader |= self._port.leader() not in (None, self._port.address())
                await self._port.wait_for_change(self._port.state_version(), min(left, 0.5))
            if other_leader and self._port.status() is MasterStatus.ALIVE:
                await asyncio.sleep(EXIT_S)
        finally:
            self._kept -= 1
            self._kept_bytes -= size
        return True
