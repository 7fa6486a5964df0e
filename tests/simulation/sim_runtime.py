"""A virtual clock, simulated processes, and a network between them. The seed determines the entire run.

Each process has its own event loop. All loops run in one thread, in an order that the seed determines. A paused process does not run, and
sees the clock jump when it resumes. A killed process never runs again, but the messages that it has already sent are still delivered.
"""

from __future__ import annotations

import asyncio
import heapq
import itertools
import random
from asyncio import events
from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any

from sparkd.rpc.control import ConnectionLost
from sparkd.rpc.messages import Message


class _Selector:
    """A selector that does no I/O and never blocks, because Runtime advances the clock."""

    def select(self, timeout: float | None) -> list[Any]:
        return []


class VirtualLoop(asyncio.BaseEventLoop):
    """An event loop on the virtual clock. Thread pool work runs in the loop itself, after a short delay."""

    def __init__(self, process: Process) -> None:
        super().__init__()
        self.process = process
        self._selector = _Selector()

    def time(self) -> float:
        return self.process.runtime.time

    def _process_events(self, event_list: list[Any]) -> None:
        return

    def _write_to_self(self) -> None:
        return

    def run_in_executor(self, executor: Any, func: Callable[..., Any], *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]
        future = self.create_future()
        self.call_later(self.process.runtime.lag(0.004), _work, future, func, args)
        return future

    def due(self) -> float | None:
        """The time of the loop's next callback. A time in the past means immediately."""
        if self._ready:  # type: ignore[attr-defined]
            return 0.0
        timers = self._scheduled  # type: ignore[attr-defined]
        while timers and timers[0]._cancelled:
            heapq.heappop(timers)._scheduled = False
            self._timer_cancelled_count -= 1  # type: ignore[attr-defined]
        return float(timers[0]._when) if timers else None

    def step(self) -> None:
        """Run one iteration of the loop."""
        events._set_running_loop(self)
        try:
            self._run_once()  # type: ignore[attr-defined]
        finally:
            events._set_running_loop(None)


def _work(future: asyncio.Future[Any], func: Callable[..., Any], args: tuple[Any, ...]) -> None:
    if future.cancelled():
        func(*args)  # A real thread cannot be cancelled either.
        return
    try:
        future.set_result(func(*args))
    except Exception as error:
        future.set_exception(error)


class Process:
    """A simulated process that can be paused and killed."""

    def __init__(self, runtime: Runtime, name: str) -> None:
        self.runtime, self.name = runtime, name
        self.loop = VirtualLoop(self)
        self.loop.set_exception_handler(self._complain)
        self.loop.set_task_factory(self._task)
        self.tasks: list[asyncio.Task[Any]] = []
        self.dead = False
        self.paused_until = 0.0
        self.ends: list[End] = []
        runtime.processes.append(self)

    @property
    def paused(self) -> bool:
        return self.runtime.time < self.paused_until

    def pause(self, seconds: float) -> None:
        self.paused_until = max(self.paused_until, self.runtime.time + seconds)

    def spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        return self.loop.create_task(work)

    def _task(self, loop: asyncio.AbstractEventLoop, work: Any, **options: Any) -> asyncio.Task[Any]:
        task = asyncio.Task(work, loop=loop, **options)
        self.tasks.append(task)
        if len(self.tasks) > 200:
            self.tasks = [task for task in self.tasks if not task.done()]
        return task

    def inside(self, function: Callable[[], Any]) -> Any:
        """Call a function with this process's loop as the running loop, even from within another process."""
        before = events._get_running_loop()
        events._set_running_loop(self.loop)
        try:
            return function()
        finally:
            events._set_running_loop(before)

    def kill(self) -> None:
        """Kill the process. Its peers see their connections close."""
        self.dead = True
        self.runtime.processes.remove(self)
        self.runtime.graves.append(self)
        for end in self.ends:
            end.cut()
        self.ends.clear()

    def reap(self) -> None:
        """Cancel the process's tasks after the simulation, and ignore their errors."""
        self.dead = True
        for _ in range(50):
            self.tasks = [task for task in self.tasks if not task.done()]
            if not self.tasks:
                break
            for task in self.tasks:
                task.cancel()
            self.loop.step()
        self.loop.close()

    def _complain(self, _: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if not self.dead:
            self.runtime.fail(f"{self.name}: {context.get('message')}: {context.get('exception')!r}")


class Runtime:
    """The clock, the processes and the schedule of future events. time: CLOCK_BOOTTIME in seconds."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)  # noqa: S311 chooses what happens, guards nothing
        self.time = 1000.0
        self.processes: list[Process] = []  # running or paused
        self.graves: list[Process] = []  # killed processes, kept because collecting their tasks would run their code
        self.failures: list[str] = []
        self.after_step: Callable[[], None] = lambda: None
        self.trace: list[str] = []
        self._numbers = itertools.count()
        self._agenda: list[tuple[float, int, Callable[[], None]]] = []
        # Network partitions: the names of two processes, and the start and end times.
        self.apart: dict[frozenset[str], tuple[float, float]] = {}

    def at(self, when: float, function: Callable[[], None]) -> None:
        heapq.heappush(self._agenda, (when, next(self._numbers), function))

    def after(self, seconds: float, function: Callable[[], None]) -> None:
        self.at(self.time + seconds, function)

    def lag(self, most: float) -> float:
        """Return a random delay in seconds that is usually short and sometimes close to `most`."""
        return most * self.random.random() ** 3

    def note(self, text: str) -> None:
        self.trace.append(f"{self.time:.4f} {text}")

    def fail(self, why: str) -> None:
        self.failures.append(f"{self.time:.4f} {why}")

    def run(self, until: float, done: Callable[[], bool] = lambda: False) -> None:
        """Advance the simulation until the time `until`, a failure, or completion."""
        steps = 0
        while not self.failures and self.time < until:
            steps += 1
            if steps % 64 == 0 and done():
                return
            if steps > 2_000_000:
                self.fail("time stands still")
                return
            now = self.time
            first, ready = until, []
            for process in self.processes:
                due = process.loop.due()
                if due is None:
                    continue
                if due < process.paused_until:
                    due = process.paused_until
                if due < now:
                    due = now
                if due < first:
                    first, ready = due, [process]
                elif due == first:
                    ready.append(process)
            if self._agenda and self._agenda[0][0] <= first:
                when, _, function = heapq.heappop(self._agenda)
                self.time = max(now, when)
                function()
            elif ready:
                self.time = first
                (ready[0] if len(ready) == 1 else self.random.choice(ready)).loop.step()
                self.time += 1e-6 + self.random.random() * 5e-5  # Each step takes some time.
            else:
                self.time = until
            self.after_step()

    def separated(self, one: str, other: str) -> float:
        """Return the time until which two processes are partitioned."""
        return self.apart.get(frozenset((one, other)), (0.0, 0.0))[1]

    def close(self) -> None:
        for process in (*self.processes, *self.graves):
            process.reap()


class End:
    """One end of a simulated rpc.control.Connection. Messages are delivered in order."""

    def __init__(self, process: Process, peer: Process) -> None:
        self.process, self.far = process, peer
        self.name = peer.name
        self.peer = f"{peer.name}:0"
        self.other: End = self
        self.sent: Callable[[End, Message], None] = lambda end, message: None  # called for each message that is sent
        self.lost = self.closed = self.silent = False
        self.silence_s: float | None = None
        self._in: deque[Message] = deque()
        self._waiter: asyncio.Future[None] | None = None
        self._last = 0.0
        process.ends.append(self)

    def set_silence_timeout(self, silence_s: float) -> None:
        self.silence_s = silence_s

    def peer_idle_s(self) -> float:
        runtime = self.process.runtime
        since, until = runtime.apart.get(frozenset((self.process.name, self.far.name)), (0.0, 0.0))
        return runtime.time - since if runtime.time < until else 0.0

    def abort_as_unreachable(self) -> None:
        self.silent = True
        self.close()

    def send(self, message: Message) -> bool:
        if self.closed or self.lost or self.process.dead:
            return False
        self.sent(self, message)
        self._travel(lambda: self.other.arrive(message))
        return True

    def _travel(self, arrive: Callable[[], None]) -> None:
        """Schedule an in-order delivery. Messages from a paused process's last step are sent when it resumes."""
        runtime = self.process.runtime
        begun = max(runtime.time, self.process.paused_until, runtime.separated(self.process.name, self.far.name))
        self._last = max(self._last, begun + 1e-4 + runtime.lag(0.02))
        runtime.at(self._last, arrive)

    def arrive(self, message: Message) -> None:
        if not self.lost and not self.closed and not self.process.dead:
            self._in.append(message)
            self._wake()

    def cut(self) -> None:
        """Close this end because its process died. The peer sees the close after all earlier messages have arrived."""
        self.closed = True
        self._travel(self.other.lose)

    def lose(self) -> None:
        if not self.process.dead:
            self.lost = True
            self._wake()

    def _wake(self) -> None:
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_result(None)

    async def receive(self) -> Message:
        while not self._in:
            if self.lost or self.closed:
                lost = ConnectionLost("closed by the other side")
                lost.silent = self.silent
                raise lost
            self._waiter = self.process.loop.create_future()
            await self._waiter
        return self._in.popleft()

    @property
    def is_closing(self) -> bool:
        return self.closed

    def close(self) -> None:
        if not self.closed and not self.process.dead:
            self.cut()
            self._wake()

    abort = close


def connection(near: Process, far: Process) -> tuple[End, End]:
    one, other = End(near, far), End(far, near)
    one.other, other.other = other, one
    return one, other
