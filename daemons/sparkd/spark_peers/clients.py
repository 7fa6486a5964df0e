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
from ..core.ownership import may_operate, may_read
from ..core.requests import RequestIndex
from ..core.states import DriverState, MasterStatus
from ..core.submitter import claimed_user, submitter
from ..errors import NotAlive, NotDurable, repeat_advice
from ..http.interfaces import once_stored
from ..rpc.spark import messages as sm
from ..rpc.spark.env import Peer
from .descriptions import InvalidSubmission, describe
from .detect_version import SparkVersionUnknown, candidate_versions, worker_spark_versions
from .interface import GatewayEnv, GatewayMaster
from .permissions import owner_of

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
    if not driver.state.final or driver.state is DriverState.FINISHED:
        return None
    return f"{driver.id} is {driver.state}: {driver.message or 'no reason was recorded'}"


class Clients:
    """Handles requests from spark-submit. Each public method returns the response to send."""

    def __init__(self, port: GatewayMaster, env: GatewayEnv) -> None:
        self._port, self._env = port, env
        self._kept = self._kept_bytes = 0
        self.refused = 0

    async def submit(self, peer: Peer, message: sm.RequestSubmitDriver, stream: bytes) -> sm.SubmitDriverResponse:
        """Queue a driver, and respond once it is stored."""
        try:
            description = describe(message.driver_description, "", stream)
        except InvalidSubmission as error:
            return self._reject(peer, str(error))
        claimed = audit.current().claimed = claimed_user(description.environment)
        description = replace(description, owner=owner_of(peer), submitted_by=owner_of(peer) or submitter("", claimed, peer.host))
        end = time.monotonic() + KEPT_S
        uncertain = False  # True if any attempt may have been stored.
        while True:
            if not await self._until_leading(end, len(stream), peer):
                end = 0.0
            try:
                # Recompute the Spark version and the request id for each attempt, because both depend on the leader's state.
                asked = replace(description, spark_line=await self._line(peer))
                if peer.closing:
                    return sm.SubmitDriverResponse(self._me(), False, None, DISCONNECTED)
                answer = await self._port.submit(asked, self._request_id(peer, stream))
                break
            except SparkVersionUnknown as error:
                return self._reject(peer, UNCERTAIN if uncertain else str(error))
            except NotAlive as error:
                uncertain |= error.uncertain
                if time.monotonic() < end and not peer.closing and (peer.address is not None or not uncertain):
                    await asyncio.sleep(AGAIN_S)  # Retry, because this master may become the leader again.
                    continue
                # The submission may have been stored. Avoid the response "Current state is not alive", which implies that it was not.
                if uncertain:
                    return self._reject(peer, UNCERTAIN)
                return sm.SubmitDriverResponse(self._me(), False, None, f"{error}. Can only accept driver submissions in ALIVE state.")
            except NotDurable as error:
                if uncertain or error.uncertain:
                    return self._reject(peer, f"The submission may or may not have been stored: {error}. {CHECK_FIRST}")
                return self._reject(peer, f"The submission could not be stored and was not accepted: {error}")
        if not answer.ok:
            return self._reject(peer, answer.message)
        return sm.SubmitDriverResponse(self._me(), True, answer.id, answer.message)

    async def _line(self, peer: Peer) -> str:
        """Return the Spark version on which to run a submitted driver. Raises SparkVersionUnknown.

        The version must match the client's messages, and a version that is installed on the workers is preferred.
        """
        known = worker_spark_versions(self._port.in_memory())
        line = self._env.likely(peer, known)
        if len(candidate_versions(peer, known)) > 1 and self._env.is_open(peer):  # Probe only if workers offer several matching versions.
            found = await self._env.find_line(peer, known)
            line = found if found in known else line
        return line

    def _reject(self, peer: Peer, why: str) -> sm.SubmitDriverResponse:
        self.refused += 1
        if not audit.current().recorded:
            audit.record("submit", "", "rejected", why)
        log.warning("event=submission_refused client=%s why=%s", peer.name, json.dumps(why[:500]))
        return sm.SubmitDriverResponse(self._me(), False, None, why)

    def _request_id(self, peer: Peer, stream: bytes) -> str:
        """Return a request id for deduplication. All masters compute the same id for one submission from one client process."""
        if peer.address is None:
            return ""
        digest = hashlib.sha256(f"{peer.address} ".encode() + stream).hexdigest()[:32]
        cluster = self._port.in_memory()
        requests = cluster.requests if cluster is not None else RequestIndex()
        return requests.rpc_request_id(digest, int(time.time() * 1000), int(SAME_S * 1000), owner_of(peer))

    async def status(self, message: sm.RequestDriverStatus, peer: Peer | None = None) -> sm.DriverStatusResponse:
        """Return a driver's status.

        A standby must set the `exception` field of its response. If the field is empty, spark-submit reports that the driver does not
        exist, and exits.
        """
        return await once_stored(self._port, lambda: self._status(message.driver_id, peer))

    def _status(self, driver_id: str, peer: Peer | None) -> sm.DriverStatusResponse:
        cluster = self._port.cluster()
        if cluster is None:
            return sm.DriverStatusResponse(False, exception=f"{self._not_alive()}. Can only request driver status in ALIVE state.")
        driver = cluster.driver(driver_id)
        if driver is None or (peer is not None and peer.user is not None and not may_read(peer.user, driver.description.owner)):
            return sm.DriverStatusResponse(False)
        # `deploy.Client kill` also polls the status, and must not fail because its request has succeeded.
        has_requested_kill = peer is not None and peer.killed_driver == driver.id
        failure = None if has_requested_kill else _describe_failure(driver)
        return sm.DriverStatusResponse(True, str(driver.state), driver.worker_id or None, driver.worker_address or None, failure)

    async def kill(self, message: sm.RequestKillDriver, peer: Peer | None = None) -> sm.KillDriverResponse:
        """Kill a driver."""
        if peer is not None:
            peer.killed_driver = message.driver_id
        await self._until_leading(time.monotonic() + KEPT_S, peer=peer)
        if peer is not None and peer.closing:
            return sm.KillDriverResponse(self._me(), message.driver_id, False, DISCONNECTED)
        cluster = self._port.in_memory()
        driver = cluster.drivers.get(message.driver_id) if cluster is not None else None
        if driver is not None and peer is not None and peer.user is not None and not may_operate(peer.user, driver.description.owner):
            audit.record("kill", driver.id, "rejected", "the driver belongs to another user")
            if self._port.status() is MasterStatus.ALIVE:
                return sm.KillDriverResponse(self._me(), driver.id, False, NO_SUCH_DRIVER.format(driver.id))
            return sm.KillDriverResponse(self._me(), driver.id, False, f"{self._not_alive()}. Can only kill drivers in ALIVE state.")
        try:
            answer = await self._port.kill_driver(message.driver_id)
        except NotAlive as error:
            return sm.KillDriverResponse(
                self._me(), message.driver_id, False, f"{error}. Can only kill drivers in ALIVE state.{repeat_advice(error)}"
            )
        except NotDurable as error:
            return sm.KillDriverResponse(self._me(), message.driver_id, False, f"{error}{repeat_advice(error)}")
        return sm.KillDriverResponse(self._me(), message.driver_id, answer.ok, answer.message)

    async def kill_all(self) -> sm.KillAllDriversResponse:
        """Kill all drivers."""
        try:
            answer = await self._port.kill_all()
        except NotAlive as error:
            return sm.KillAllDriversResponse(self._me(), False, f"{error}. Can only kill drivers in ALIVE state.{repeat_advice(error)}")
        except NotDurable as error:
            return sm.KillAllDriversResponse(self._me(), False, f"{error}{repeat_advice(error)}")
        return sm.KillAllDriversResponse(self._me(), answer.ok, answer.message)

    async def clear(self) -> bool:
        """Remove completed drivers and applications."""
        try:
            return (await self._port.clear()).ok
        except (NotAlive, NotDurable):
            return False

    def ready(self) -> bool:
        """Return whether this master accepts submissions, like the REST API's readyz endpoint."""
        return self._port.status() is MasterStatus.ALIVE

    def _me(self) -> sm.Ref:
        return self._env.ref("Master")

    def _not_alive(self) -> NotAlive:
        status = self._port.status()
        return NotAlive(MasterStatus.STANDBY if status is MasterStatus.ALIVE else status, None)

    async def _until_leading(self, end: float, size: int = 0, peer: Peer | None = None) -> bool:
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
                if peer is not None and peer.closing:
                    break
                other_leader |= self._port.leader() not in (None, self._port.address())
                await self._port.changed(self._port.version(), min(left, 0.5))
            if other_leader and self._port.status() is MasterStatus.ALIVE:
                await asyncio.sleep(EXIT_S)
        finally:
            self._kept -= 1
            self._kept_bytes -= size
        return True
