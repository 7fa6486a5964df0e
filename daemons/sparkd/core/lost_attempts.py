"""Gives up driver attempts that were lost with their worker: after their disconnect timeout, for a replacement, or at a user's request.

A worker cannot distinguish an outage of the masters from its own isolation. A job with a disconnect timeout therefore chooses to be killed
in both cases. Its shim enforces the timeout from the moment at which the worker sent the last heartbeat that a leader has echoed (see
processes/contact.py). The leader counts from the later moment at which it received a heartbeat, so the attempt has ended when the leader
gives it up. A new leader starts to count again, so no times are stored.
"""

from __future__ import annotations

from . import attempts, drivers
from .effects import Answer
from .entities import Driver
from .events import GiveUpLostAttempts
from .state import ClusterState
from .states import DriverState
from .values import Now

#: The leader's clock may run faster than a worker's clock by this factor.
CLOCK_DRIFT = 1.01
#: Seconds that a shim gets to detect the expiry and to kill all processes.
KILL_MARGIN_S = 5.0


def set_disconnect_timers(cluster: ClusterState, worker_id: str, last_contact_s: float) -> None:
    """Set the timers of a worker's attempts that have a disconnect timeout. No leader has echoed a heartbeat after `last_contact_s`."""
    for driver_id in sorted({*cluster.drivers_of.get(worker_id, ()), *cluster.unconfirmed_on.get(worker_id, ())}):
        driver = cluster.find_driver(driver_id)
        if driver is None or driver.description.disconnect_timeout_s is None:
            continue
        due_s = last_contact_s + CLOCK_DRIFT * driver.description.disconnect_timeout_s + KILL_MARGIN_S
        for number, its_worker in driver.possibly_running_attempts.items():
            if its_worker == worker_id:
                cluster.deadlines.set_deadline((attempts.DISCONNECT_TIMER, driver.id, number), due_s)


def handle_disconnect_timeout(cluster: ClusterState, driver_id: str, number: int, now: Now) -> None:
    """Give up an attempt whose disconnect timeout has expired, unless its worker has returned."""
    driver = cluster.find_driver(driver_id)
    if driver is None or driver.doubt or number not in attempts.lost_attempt_numbers(cluster, driver):
        return
    description = driver.description
    if not description.reruns_after_disconnect_timeout and number == driver.attempt and not driver.state.is_final:
        driver.timed_out = True  # The disconnect timeout is at least as long as the timeout, whatever the masters' clocks show.
    worker_id = driver.possibly_running_attempts[number]
    cause = f"worker {worker_id} did not return within the disconnect timeout of {description.disconnect_timeout_s:.10g} s"
    drivers.give_up_attempt(cluster, driver, number, now, cause)


def give_up_lost_attempts(cluster: ClusterState, event: GiveUpLostAttempts, now: Now) -> None:
    """Give up a driver's attempts on DEAD workers at a user's request. An attempt on any other worker continues."""
    driver = cluster.find_driver(event.driver_id)
    if driver is None:
        cluster.queue_outgoing_message(Answer(event.token, False, drivers.NO_SUCH_DRIVER.format(event.driver_id), event.driver_id))
        return
    if driver.doubt:
        message = f"The state of {driver.id} is uncertain after a restore. {attempts.lost_attempt_advice(driver)}"
        cluster.queue_outgoing_message(Answer(event.token, False, message, driver.id))
        return
    numbers = attempts.lost_attempt_numbers(cluster, driver)
    for number in numbers:
        drivers.give_up_attempt(cluster, driver, number, now, f"{event.by or 'a user'} gave up the attempt because its worker is DEAD")
    done = f"Gave up attempt {', '.join(map(str, numbers))} of {driver.id}" if numbers else f"{driver.id} has no attempt on a DEAD worker"
    cluster.queue_outgoing_message(Answer(event.token, True, f"{done}. {_describe_driver_next_step(cluster, driver)}", driver.id))


def _describe_driver_next_step(cluster: ClusterState, driver: Driver) -> str:
    successors = [other.id for other in cluster.exclusive_name_holders(driver) if other.number > driver.number]
    if successors:
        return f"The waiting driver {successors[-1]} replaces it"
    if driver.state is DriverState.FAILED and driver.message:
        return f"The driver is FAILED, and does not run again: {driver.message}"
    if driver.state.is_final:
        return f"The driver is {driver.state}, and does not run again"
    if driver.state is DriverState.RELAUNCHING:
        return f"The job runs again as attempt {driver.attempt}"
    return f"Attempt {driver.attempt} is {driver.state}, and is not affected"
