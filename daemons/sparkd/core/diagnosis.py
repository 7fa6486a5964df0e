"""Name the cause of a job's failure and the option to change, from an executor's exit or the driver's stderr. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass

#: Spark's SparkExitCode.OOM and ExecutorExitCode.DISK_STORE_FAILED_TO_CREATE_DIR, and the exit status after SIGKILL.
EXIT_OOM, EXIT_NO_DIRECTORY, EXIT_SIGKILL = 52, 53, 137
#: A worker's exit message has this text after a kill by the host's OOM killer. Workers of all releases must use the same text.
HOST_OOM = "killed because the host ran out of memory"
#: Bytes that are kept of an incomplete line, because a program may never write a newline.
LINE_BYTES = 64 * 1024

_HEAP_ADVICE = "Raise --executor-memory, or split the data into more partitions."
_DRIVER_HEAP_ADVICE = "The tasks run in the driver, so raise --memory."
_MEMORY_ADVICE = "Raise the memory outside the heap with --conf spark.executor.memoryOverhead=SIZE."
_HOST_ADVICE = "Reserve more memory for each executor with --executor-memory, or lower the worker's offer (spark_worker_memory)."
_DISK_ADVICE = "Free space on that host, or move the scratch directories to a larger disk (spark_local_dir, or SPARK_LOCAL_DIRS)."
_BARRIER = (
    "A barrier stage, as in XGBoost, cannot run with dynamic allocation. Submit the job with --conf spark.dynamicAllocation.enabled=false."
)

_BARRIER_ERROR = b"Barrier execution mode does not support dynamic resource allocation"
#: Matches the start of a task's error. With a local master, the executor's id is "driver".
_LOST_TASK = re.compile(rb"Lost task \S+ in stage \S+ \(TID \d+\) \((?P<host>[\w.:\[\]-]{1,255}) executor (?P<executor>\d+|driver)\): ")
#: Matches a line that continues a stack trace of Java or Python.
_TRACE_LINE = re.compile(rb"[ \t]|Caused by: |OSError: ")
#: Matches the errors that a database or HDFS reports about its own disks.
_REMOTE_ERROR = re.compile(rb"SQLException|BatchUpdateException|RemoteException")
#: Other kinds of OutOfMemoryError, such as a lack of threads, do not go away with a larger heap.
_HEAP_ERROR = re.compile(rb"OutOfMemoryError: (?:Java heap space|GC overhead limit|\[UNABLE_TO_ACQUIRE_MEMORY\])")


@dataclass(frozen=True)
class ExecutorMemory:
    """An executor's sizes, which are 0 if unknown. The advice names them, because a guessed value can be lower than a computed size."""

    heap_mb: int = 0
    #: The rest of the memory limit: the overhead, the Python memory and the off-heap memory.
    outside_heap_mb: int = 0


def _with_heap(advice: str, heap_mb: int) -> str:
    return f"{advice} The configured heap was {heap_mb} MiB." if heap_mb else advice


def proven_exit_cause(status: int | None, message: str, over_limit: bool, memory: ExecutorMemory) -> str:
    """Return the text that follows an executor's name if its exit proves a lack of memory, or ""."""
    if over_limit:
        size = f" The limit allowed {memory.outside_heap_mb} MiB outside the heap." if memory.outside_heap_mb else ""
        return f"was killed for exceeding its memory limit. {_MEMORY_ADVICE}{size}"
    if HOST_OOM in message:
        return f"was {HOST_OOM}. {_with_heap(_HOST_ADVICE, memory.heap_mb)}"
    if status == EXIT_OOM:
        advice = _with_heap(_HEAP_ADVICE, memory.heap_mb)
        return f"exited with an OutOfMemoryError (exit code {status}), which usually means that its heap is too small. {advice}"
    return ""


def possible_exit_cause(status: int | None, memory: ExecutorMemory) -> str:
    """Return the text that follows an executor's name if its exit only suggests a lack of memory or disk space, or ""."""
    if status == EXIT_SIGKILL:
        advice = _with_heap(_HOST_ADVICE, memory.heap_mb)
        return f"was killed by SIGKILL, possibly for lack of memory. Check that host's kernel log for the OOM killer. {advice}"
    if status == EXIT_NO_DIRECTORY:
        return f"could not create a scratch directory (exit code {status}), possibly because the disk is full. {_DISK_ADVICE}"
    return ""


def combine(executor_failure: str, stderr_cause: str, heaps_mb: Mapping[str, int]) -> list[str]:
    """Return the messages to display. A lack of heap is named once, although both sources usually report it.

    `heaps_mb` has the known heap sizes of the "driver" and of an "executor".
    """
    if _HEAP_ADVICE in executor_failure and _HEAP_ADVICE in stderr_cause:
        return [executor_failure]
    if _HEAP_ADVICE in stderr_cause:
        stderr_cause = _with_heap(stderr_cause, heaps_mb.get("executor", 0))
    elif _DRIVER_HEAP_ADVICE in stderr_cause:
        stderr_cause = _with_heap(stderr_cause, heaps_mb.get("driver", 0))
    return [message for message in (executor_failure, stderr_cause) if message]


class StderrScanner:
    """Finds the causes that fail a task or a stage even if no executor exits. `cause` is the latest message, or ""."""

    def __init__(self) -> None:
        self.cause = ""
        self._incomplete_line = b""
        self._task_host = ""  # The host of the failed task whose stack trace is being read, or "".
        self._in_driver = False  # Whether that task ran in the driver.

    def feed(self, data: bytes) -> None:
        """Scan the next bytes of a driver's stderr."""
        lines, newline, rest = (self._incomplete_line + data).rpartition(b"\n")
        self._incomplete_line = rest[:LINE_BYTES]
        # Most output has no error, and a search of the whole chunk is much faster than a scan of each line.
        if newline and (self._task_host or b"Lost task " in lines or _BARRIER_ERROR in lines):
            for line in lines.split(b"\n"):
                self._scan(line)

    def _scan(self, line: bytes) -> None:
        if task := _LOST_TASK.search(line):
            self._task_host = task["host"].decode()
            self._in_driver = task["executor"] == b"driver"
        elif not _TRACE_LINE.match(line):
            self._task_host = ""
        if _BARRIER_ERROR in line:
            self.cause = _BARRIER
        elif self._task_host and b"No space left on device" in line and not _REMOTE_ERROR.search(line):
            self.cause = f"A task on {self._task_host} ran out of disk space for its scratch files or its output. {_DISK_ADVICE}"
        elif self._task_host and _HEAP_ERROR.search(line):
            advice = _DRIVER_HEAP_ADVICE if self._in_driver else _HEAP_ADVICE
            self.cause = f"A task on {self._task_host} ran out of heap (OutOfMemoryError). {advice}"
