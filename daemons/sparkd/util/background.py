"""Run a blocking request so that the caller can stop waiting. A socket timeout limits neither a name lookup nor a slow response."""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import TypeVar

T = TypeVar("T")


def in_background(function: Callable[[], T]) -> Future[T]:
    """Call a function in a daemon thread. Unlike a thread of ThreadPoolExecutor, that thread does not delay the process's exit."""
    future: Future[T] = Future()

    def run() -> None:
        try:
            future.set_result(function())
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future
