"""Tests for every pair of state and event: either the expected next state, or an error with the state history."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from itertools import product
from typing import Any

import pytest

from sparkd.core.states import ApplicationState, DriverState, ExecutorState, WorkerState
from sparkd.core.transitions import (
    APPLICATION,
    DRIVER,
    EXECUTOR,
    WORKER,
    ApplicationEvent,
    DriverEvent,
    ExecutorEvent,
    UnexpectedEvent,
    WorkerEvent,
    next_state,
)

#: The valid transitions of each state. Every event that is not listed must be rejected.
EXPECTED: dict[str, dict[str, str]] = {
    "driver SUBMITTED": {"ASSIGNED": "RUNNING", "KILL": "KILLED", "TIMED_OUT": "FAILED"},
    "driver RELAUNCHING": {
        "ASSIGNED": "RUNNING", "KILL": "KILLED", "FINISHED": "FINISHED", "TIMED_OUT": "FAILED", "NOT_REPEATED": "FAILED",
    },
    "driver RUNNING": {
        "STARTED": "RUNNING", "LAUNCHED_AGAIN": "RUNNING", "KILL": "RUNNING", "LOST_SUPERVISED": "RELAUNCHING", "LOST": "UNKNOWN",
        "FINISHED": "FINISHED", "FAILED": "FAILED", "KILLED": "KILLED", "ERROR": "ERROR", "GIVE_UP": "KILLED", "NEVER_STARTED": "KILLED",
        "NOT_STARTED": "RELAUNCHING", "ENDED_UNSEEN": "ERROR", "TIMED_OUT": "FAILED", "NOT_REPEATED": "FAILED",
    },
    "driver UNKNOWN": {
        "STARTED": "RUNNING", "LAUNCHED_AGAIN": "RUNNING", "KILL": "UNKNOWN", "FINISHED": "FINISHED", "FAILED": "FAILED",
        "KILLED": "KILLED", "ERROR": "ERROR", "GIVE_UP": "KILLED", "NEVER_STARTED": "KILLED", "NOT_STARTED": "RELAUNCHING",
        "ENDED_UNSEEN": "ERROR", "LOST_SUPERVISED": "RELAUNCHING", "TIMED_OUT": "FAILED", "NOT_REPEATED": "FAILED",
    },
    "worker ALIVE": {
        "REGISTERED": "ALIVE", "REGISTERED_DECOMMISSIONED": "DECOMMISSIONED", "DISCONNECTED": "UNKNOWN", "DECOMMISSIONED": "DECOMMISSIONED",
        "TIMED_OUT": "DEAD",
    },
    "worker DECOMMISSIONED": {
        "REGISTERED": "ALIVE", "REGISTERED_DECOMMISSIONED": "DECOMMISSIONED", "DISCONNECTED": "UNKNOWN", "DECOMMISSIONED": "DECOMMISSIONED",
        "TIMED_OUT": "DEAD",
    },
    "worker UNKNOWN": {
        "REGISTERED": "ALIVE", "REGISTERED_DECOMMISSIONED": "DECOMMISSIONED", "TIMED_OUT": "DEAD", "REPLACED": "DEAD", "GONE": "DEAD",
        "HOST_LOST": "DEAD",
    },
    "worker DEAD": {"REGISTERED": "ALIVE", "REGISTERED_DECOMMISSIONED": "DECOMMISSIONED"},
    "application WAITING": {"GRANTED": "RUNNING", "FINISHED": "FINISHED", "FAILED": "FAILED", "KILLED": "KILLED"},
    "application RUNNING": {"GRANTED": "RUNNING", "FINISHED": "FINISHED", "FAILED": "FAILED", "KILLED": "KILLED"},
    "application UNKNOWN": {
        "CONFIRMED": "WAITING", "CONFIRMED_RUNNING": "RUNNING", "UNCONFIRMED": "FINISHED",
        "FINISHED": "FINISHED", "FAILED": "FAILED", "KILLED": "KILLED",
    },
    "executor LAUNCHING": {
        "RUNNING": "RUNNING", "EXITED": "EXITED", "FAILED": "FAILED", "KILLED": "KILLED", "LOST": "LOST",
        "DECOMMISSIONED": "DECOMMISSIONED",
    },
    "executor RUNNING": {
        "RUNNING": "RUNNING", "EXITED": "EXITED", "FAILED": "FAILED", "KILLED": "KILLED", "LOST": "LOST",
        "DECOMMISSIONED": "DECOMMISSIONED",
    },
    "executor DECOMMISSIONED": {"RUNNING": "DECOMMISSIONED", "EXITED": "EXITED", "FAILED": "FAILED", "KILLED": "KILLED", "LOST": "LOST"},
}  # fmt: skip

TABLES: dict[str, tuple[Mapping[Any, Any], type[StrEnum], type[StrEnum]]] = {
    "driver": (DRIVER, DriverState, DriverEvent),
    "worker": (WORKER, WorkerState, WorkerEvent),
    "application": (APPLICATION, ApplicationState, ApplicationEvent),
    "executor": (EXECUTOR, ExecutorState, ExecutorEvent),
}
PAIRS = [(kind, state, event) for kind, (_, states, happenings) in TABLES.items() for state, event in product(states, happenings)]


@pytest.mark.parametrize(("kind", "state", "event"), PAIRS, ids=lambda part: getattr(part, "name", part))
def test_each_state_and_event_pair(kind: str, state: Any, event: Any) -> None:
    wanted = EXPECTED.get(f"{kind} {state}", {}).get(event.name)
    if wanted is not None:
        assert next_state(TABLES[kind][0], kind, state, event) == wanted
        return
    history = ((5, "A", "B", "some cause"),)
    with pytest.raises(UnexpectedEvent, match=r"x-1 cannot handle .* in state .* State history: A -> B \(some cause\)"):
        next_state(TABLES[kind][0], "x-1", state, event, history)


@pytest.mark.parametrize("kind", ["driver", "application", "executor"])
def test_a_terminal_state_has_no_transitions(kind: str) -> None:
    table, states, _ = TABLES[kind]
    final = [state for state in states if state.is_final]  # type: ignore[attr-defined]
    assert final and not [pair for pair in table if pair[0] in final]
