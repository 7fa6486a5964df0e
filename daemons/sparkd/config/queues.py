"""The keys for queues, memory limits, reservations, preemption and deadlock prevention, and the parser of spark.sparkd.queue.NAME.*."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ..core.values import DEFAULT_QUEUE, Policy, Queue
from . import values as v
from .key import Field, Key, M
from .security_keys import LAUNCHER

PREFIX = "spark.sparkd.queue."
GRACE_PERIOD = "spark.sparkd.preemption.gracePeriod"
RESERVATION_DELAY = "spark.sparkd.reservation.delay"
DEADLOCK_PREVENTION = "spark.sparkd.deadlockPrevention.enabled"
LIMITS = "spark.sparkd.limits.enabled"
NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_-]{0,63}")
NAME_RULE = "a queue name has up to 64 letters, digits, '-' and '_', and starts with a letter or a digit"

QUEUE_KEYS = (
    Key(
        f"{PREFIX}*",
        "queues. `NAME.guarantee` (default 0) and `NAME.maximum` (default 100) are percentages of the cluster's cores and memory. "
        "`NAME.order` is fifo (default) or fair. With `NAME.preemptible` (default false), other queues can reclaim the executors above "
        "the guarantee. The queue `default` always exists, and its guarantee defaults to the rest of the cluster",
        roles=M,
        shown="none",
    ),
    Key(
        LIMITS,
        "whether each new driver and executor gets a memory limit, which the scheduler counts instead of the heap. "
        f"Only workers with {LAUNCHER} then get work",
        Field(Policy, "memory_limits"),
        v.parse_boolean,
        M,
    ),
    Key(
        "spark.sparkd.maxQueuedDriversPerUser",
        "a user's new drivers are rejected while that user has this many queued drivers; 0 means no limit",
        Field(Policy, "max_queued_per_user"),
        v.IntegerRange(0),
        M,
    ),
    Key(
        "spark.sparkd.usersTakeTurns",
        "whether the users of a queue take turns in starting drivers. Without queues, this defines the queue `default`",
        Field(Policy, "users_take_turns"),
        v.parse_boolean,
        M,
    ),
    Key(
        GRACE_PERIOD,
        "how long a preempted executor may finish its running tasks before it is killed",
        Field(Policy, "preemption_grace_s", "s"),
        v.Seconds(),
        M,
    ),
    Key(
        RESERVATION_DELAY,
        "how long a request waits before it reserves a worker and may preempt executors there",
        Field(Policy, "reservation_delay_s", "s"),
        v.Seconds(),
        M,
    ),
    Key(
        DEADLOCK_PREVENTION,
        "whether a Spark driver starts only together with a reservation for its first executor. One driver can always start",
        Field(Policy, "deadlock_prevention"),
        v.parse_boolean,
        M,
    ),
)


def parse_percentage(text: str) -> float:
    """Parse a percentage such as 25, 12.5 or 25%."""
    number = text.strip().removesuffix("%").strip()
    if not re.fullmatch(r"[0-9]{1,3}(\.[0-9]+)?", number) or float(number) > 100:
        raise ValueError("a percentage from 0 to 100, as in 25 or 12.5%")
    return float(number)


SETTINGS: dict[str, v.Parser] = {
    "guarantee": parse_percentage,
    "maximum": parse_percentage,
    "order": v.Choice(("fifo", "fair")),
    "preemptible": v.parse_boolean,
}
NO_SUCH_KEY = f"no such key; a queue has the settings {', '.join(SETTINGS)}, as in {PREFIX}etl.guarantee"


def parse_queues(properties: Mapping[str, str]) -> tuple[tuple[Queue, ...], dict[str, str]]:
    """Parse properties that start with PREFIX. Return the queues in order of names, and an error message for each invalid property."""
    given: dict[str, dict[str, Any]] = {}
    errors: dict[str, str] = {}
    for key, text in properties.items():
        name, _, setting = key.removeprefix(PREFIX).rpartition(".")
        if setting not in SETTINGS or not name:
            errors[key] = NO_SUCH_KEY
        elif not NAME.fullmatch(name):
            errors[key] = f"not valid; {NAME_RULE}"
        else:
            try:
                given.setdefault(name, {})[setting] = SETTINGS[setting](text)
            except ValueError as error:
                errors[key] = f"not valid; allowed: {error}"
    queues = {name: Queue(name, **given[name]) for name in sorted(given)}
    for name, queue in queues.items():
        if queue.guarantee > queue.maximum:
            errors[f"{PREFIX}{name}.guarantee"] = f"exceeds the queue's maximum of {queue.maximum:g}%; lower the guarantee"
    guaranteed = round(sum(queue.guarantee for queue in queues.values()), 6)
    if guaranteed > 100:
        largest = max(queues.values(), key=lambda queue: queue.guarantee)
        errors[f"{PREFIX}{largest.name}.guarantee"] = f"the guarantees of all queues add up to {guaranteed:g}%; lower them to 100% or less"
    elif DEFAULT_QUEUE in queues and "guarantee" not in given[DEFAULT_QUEUE]:
        queues[DEFAULT_QUEUE] = replace(queues[DEFAULT_QUEUE], guarantee=min(100 - guaranteed, queues[DEFAULT_QUEUE].maximum))
    return tuple(queues.values()), errors


def fractional_share_warnings(properties: Mapping[str, str]) -> dict[str, str]:
    """Return a warning for each share that looks like a fraction: it is below 1 without a percent sign, or 1 if no share is larger."""
    shares = {}
    for key, text in properties.items():
        with contextlib.suppress(ValueError):
            if key.endswith((".guarantee", ".maximum")):
                shares[key] = parse_percentage(text)
    return {
        key: f"is read as {share:g}% of the cluster; write {share * 100:g} for {share * 100:g}%, or {share:g}% to keep the value"
        for key, share in shares.items()
        if "%" not in properties[key] and (0 < share < 1 or share == max(shares.values()) == 1)
    }
