"""Read-only work that is split into steps, so that the event loop can run other tasks between them. No I/O.

A `Steps` generator yields after each step and returns its result. Other tasks can change the cluster state at every `yield`. A generator
must therefore copy a collection before iterating over it. `pacing.Pacer` runs the generators.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Sequence
from typing import TypeVar

T = TypeVar("T")
U = TypeVar("U")

Steps = Generator[None, None, T]

#: Units of work in one step. Callers estimate their work from counts and sizes; one unit is about 1 microsecond of CPU time.
STEP_UNITS = 5000
#: Number of items to process between two yields when only a few attributes of each item are read.
SCAN_BATCH = 2500


class Budget:
    """Tracks the estimated CPU cost (see STEP_UNITS) of a generator's work since it last yielded to the event loop."""

    def __init__(self) -> None:
        self._spent = 0

    def add_cost_and_should_yield(self, units: int) -> bool:
        """Add `units` to the cost so far. Return True if the total has reached STEP_UNITS, in which case the caller must yield."""
        self._spent += units
        if self._spent < STEP_UNITS:
            return False
        self._spent = 0
        return True


def run_to_completion(steps: Steps[T]) -> T:
    """Run all steps without interruption and return the result."""
    while True:
        try:
            next(steps)
        except StopIteration as end:
            result: T = end.value
            return result


def run_as_single_step(work: Callable[[], T]) -> Steps[T]:
    """Return the result of `work`, which runs as one step."""
    yield from ()
    return work()


def run_and_measure_time(steps: Steps[T], clock: Callable[[], float]) -> Steps[tuple[T, float]]:
    """Run a generator and return (result, seconds spent in it). Time during which the generator is suspended is not counted."""
    spent = 0.0
    while True:
        started = clock()
        try:
            next(steps)
        except StopIteration as end:
            return end.value, spent + clock() - started
        spent += clock() - started
        yield


def visit_in_batches(items: Sequence[T], visit: Callable[[Sequence[T]], object]) -> Steps[None]:
    """Call `visit` with consecutive batches of the items, and yield to the event loop between batches."""
    for start in range(0, len(items), SCAN_BATCH):
        if start:
            yield
        visit(items[start : start + SCAN_BATCH])


def map_in_steps(items: Iterable[T], make: Callable[[T], U], units: Callable[[U], int], budget: Budget) -> Steps[tuple[U, ...]]:
    """Return `make(item)` for every item, yielding whenever `budget` is used up. `units` estimates the CPU cost of one result."""
    results = []
    for item in items:
        results.append(make(item))
        if budget.add_cost_and_should_yield(units(results[-1])):
            yield
    return tuple(results)
