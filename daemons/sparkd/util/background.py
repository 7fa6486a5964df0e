"""Run a blocking request so that the caller can stop waiting. A socket timeout limits neither a name lookup nor a slow response."""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import TypeVar

T = TypeVar("T")


def run_in_daemon_thread(function: Callable[[], T]) -> Future[T]:
    """Call a function in a daemon thread. Unlike a thread of ThreadPoolExecutor, that thread does not delay the process's exit."""
    future: Future[T] = Future()

    def call_and_resolve_future() -> None:
        try:
            future.set_result(function())
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=call_and_resolve_future, daemon=True).start()
    return future
