"""Name the cause of a job's failure and the option to change, from an executor's exit or the driver's stderr. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from .sizes import MIN_HEAP_MB

#: Spark's SparkExitCode.OOM and ExecutorExitCode.DISK_STORE_FAILED_TO_CREATE_DIR, and the exit status after SIGKILL.
EXIT_OOM, EXIT_NO_DIRECTORY, EXIT_SIGKILL = 52, 53, 137
#: A worker's exit message has this text after a kill by the host's OOM killer. Workers of all releases must use the same text.
HOST_OOM = "killed because the host ran out of memory"
#: Bytes that are kept of an incomplete line, because a program may never write a newline.
LINE_BYTES = 64 * 1024
#: The advice doubles a size, but adds at least this amount, because a small step only repeats the failure.
MIN_INCREASE_MB = 1024
#: A smaller increase is not suggested. Computed sizes leave a few MiB of a worker unused.
USEFUL_FACTOR = 1.1

_HEAP_ADVICE = "Raise --executor-memory, or split the data into more partitions."
_DRIVER_HEAP_ADVICE = "The tasks run in the driver, so raise --memory, or split the data into more partitions."
_DRIVER_HEAP = "The driver ran out of heap (OutOfMemoryError). Raise --memory, or collect and broadcast less data."
_MEMORY_ADVICE = "Raise spark.executor.memoryOverhead, or split the data into smaller partitions or groups."
_HOST_ADVICE = (
    "Reserve more memory for each executor with --executor-memory, split the data into more partitions, or lower the worker's offer"
    " (spark_worker_memory)."
)
_NO_CAPACITY = "The process already has about the largest size that the workers and its queue allow."
_HEAP_OPTIONS = {"driver": "--memory", "executor": "--executor-memory"}
_DISK_ADVICE = "Free space on that host, or move the scratch directories to a larger disk (spark_local_dir, or SPARK_LOCAL_DIRS)."
_OFF_HEAP_ADVICE = "Raise spark.memory.offHeap.size, broadcast less data, split the data into more partitions, or run without --native."
_BARRIER = (
    "A barrier stage, as in XGBoost, cannot run with dynamic allocation. Submit the job with --conf spark.dynamicAllocation.enabled=false."
)
_EXISTING_OUTPUT = (
    "The output directory {} already exists, and an RDD write such as saveAsTextFile never replaces a directory. A killed earlier attempt"
    " or write may have left the directory, which then contains only _temporary, or has no _SUCCESS file. In that case, check that no job"
    " writes there, delete the directory, and submit the job again. Otherwise, choose another path."
)
_OTHER_SCALA = (
    "A jar or a package is built for Scala {built_for}, but the job's Spark has Scala {actual}. In --jar, --jars and --packages, use builds"
    " for the job's Spark, whose names usually contain _{actual}. Alternatively, select another Spark with --spark-version."
)

_LINKAGE_ERRORS = (b"NoClassDefFoundError", b"NoSuchMethodError")
#: These patterns match a missing class or method that only one version of Scala's library has. A method starts with its return type.
_MISSING_SCALA_2_12 = re.compile(
    rb"(?:NoClassDefFoundError: |NoSuchMethodError: ')scala[./](?:Serializable\b|Cloneable\b|collection[./]"
    rb"(?:Gen[A-Z]|Traversable|(?:Seq|Iterable|Map|Set)Like|generic[./]CanBuildFrom|mutable[./](?:WrappedArray|ArrayOps)))"
)
_MISSING_SCALA_2_13 = re.compile(
    rb"(?:NoClassDefFoundError: |NoSuchMethodError: ')scala[./](?:\$less\$colon\$less|jdk[./]CollectionConverters|collection[./]"
    rb"(?:IterableOnce|(?:Seq|Iterable|Map|Set|Array|String)Ops|immutable[./]ArraySeq|(?:\w+[./])?StrictOptimized))"
)
_BARRIER_ERROR = b"Barrier execution mode does not support dynamic resource allocation"
#: Matches the error of FileOutputFormat.checkOutputSpecs in both of Hadoop's APIs.
_EXISTING_OUTPUT_ERROR = re.compile(rb"FileAlreadyExistsException: Output directory (?P<path>[^\x00-\x1f\x7f]{1,1000}?) already exists")
#: Each error that the scanner reports has one of these texts, or follows a line that has one.
_ERROR_MARKERS = (b"Lost task ", b"OutOfMemoryError", b"FileAlreadyExistsException", _BARRIER_ERROR, *_LINKAGE_ERRORS)
#: Matches the start of a task's error. With a local master, the executor's id is "driver".
_LOST_TASK = re.compile(rb"Lost task \S+ in stage \S+ \(TID \d+\) \((?P<host>[\w.:\[\]-]{1,255}) executor (?P<executor>\d+|driver)\): ")
#: Matches a line that continues a stack trace of Java or Python.
_TRACE_LINE = re.compile(rb"[ \t]|Caused by: |OSError: ")
#: Matches the errors that a database or HDFS reports about its own disks.
_REMOTE_ERROR = re.compile(rb"SQLException|BatchUpdateException|RemoteException")
#: Other kinds of OutOfMemoryError, such as a lack of threads, do not go away with a larger heap.
_HEAP_ERROR = re.compile(rb"OutOfMemoryError: (?:Java heap space|GC overhead limit|\[UNABLE_TO_ACQUIRE_MEMORY\])")
#: Matches the error of a native operator that cannot spill, such as a hash join.
_OFF_HEAP_ERROR = re.compile(rb"CometNativeException: .*Additional allocation failed")
#: Matches the start of a stack trace that a JVM or Py4J prints for an uncaught OutOfMemoryError.
_UNCAUGHT_ERROR = re.compile(rb'(?:: |Exception in thread "[^"]*" )java\.lang\.OutOfMemoryError')


@dataclass(frozen=True)
class ProcessMemory:
    """A process's sizes, which are 0 if unknown. The advice names them, because a guessed value can be lower than a computed size."""

    heap_mb: int = 0
    #: The rest of the memory limit: the overhead, the Python memory and the off-heap memory.
    outside_heap_mb: int = 0
    overhead_mb: int = 0
    #: The additional memory with which the job could still run, or None if that is unknown.
    spare_mb: int | None = None

    @property
    def largest_fitting_heap_mb(self) -> int:
        """The largest heap that fits if the other memory grows in proportion, as a computed overhead can. It is 0 if unknown."""
        if self.spare_mb is None or not self.heap_mb:
            return 0
        return self.heap_mb + self.spare_mb * self.heap_mb // (self.heap_mb + self.outside_heap_mb)


def _suggest_larger_size(option: str, current_mb: int, largest_mb: int) -> str:
    """Return a sentence with a larger value that fits. `option` is the text that precedes the value."""
    if largest_mb < current_mb * USEFUL_FACTOR:
        return _NO_CAPACITY
    suggested_mb = current_mb + max(current_mb, MIN_INCREASE_MB)
    if suggested_mb < largest_mb:
        return f"Try {option}{suggested_mb}m; values up to {largest_mb}m fit."
    return f"Try {option}{largest_mb}m, which still fits."


def _append_heap_advice(advice: str, kind: str, heap_mb: int, largest_mb: int) -> str:
    """Append the current heap of a "driver" or an "executor" and a larger value, if they are known."""
    sentences = [advice]
    if heap_mb:
        sentences.append(f"The configured heap was {heap_mb} MiB.")
    if largest_mb:
        sentences.append(_suggest_larger_size(f"{_HEAP_OPTIONS[kind]} ", heap_mb, largest_mb))
    return " ".join(sentences)


def _append_executor_heap_advice(advice: str, memory: ProcessMemory) -> str:
    return _append_heap_advice(advice, "executor", memory.heap_mb, memory.largest_fitting_heap_mb)


def _append_overhead_advice(advice: str, kind: str, memory: ProcessMemory) -> str:
    """Append the current overhead of a "driver" or an "executor" and a larger value, if they are known."""
    sentences = [advice]
    if memory.overhead_mb:
        sentences.append(f"The overhead was {memory.overhead_mb} MiB.")
    elif memory.outside_heap_mb:
        sentences.append(f"The limit allowed {memory.outside_heap_mb} MiB outside the heap.")
    if memory.spare_mb is not None:
        sentences.append(_suggest_larger_overhead(kind, memory, memory.spare_mb))
    return " ".join(sentences)


def _suggest_larger_overhead(kind: str, memory: ProcessMemory, spare_mb: int) -> str:
    if not memory.overhead_mb:
        return f"Up to {spare_mb} MiB more would fit." if spare_mb else _NO_CAPACITY
    option = f"--conf spark.{kind}.memoryOverhead="
    largest_mb = memory.overhead_mb + spare_mb
    half_heap_mb = memory.heap_mb // 2
    if spare_mb >= min(memory.overhead_mb, half_heap_mb) or half_heap_mb < MIN_HEAP_MB:
        # On a cluster's only worker, a new submission could otherwise compute a larger heap for the driver.
        same_heap = f"--memory {memory.heap_mb}m " if kind == "driver" else ""
        return _suggest_larger_size(same_heap + option, memory.overhead_mb, largest_mb)
    return f"{_NO_CAPACITY} Try a smaller heap: {_HEAP_OPTIONS[kind]} {half_heap_mb}m {option}{largest_mb + half_heap_mb}m."


def driver_memory_limit_message(message: str, is_command: bool, memory: ProcessMemory) -> str:
    """Add the sizes to a worker's message about a driver that exceeded its memory limit. A driver's message has no final period."""
    if not is_command:
        return _append_overhead_advice(f"{message}.", "driver", memory).removesuffix(".")
    if memory.spare_mb is None:
        return message
    return f"{message}. {_suggest_larger_size('--memory ', memory.heap_mb, memory.largest_fitting_heap_mb)}".removesuffix(".")


def describe_out_of_memory_exit(status: int | None, message: str, over_limit: bool, memory: ProcessMemory) -> str:
    """Return the text that follows an executor's name if its exit proves a lack of memory, or ""."""
    if over_limit:
        return f"was killed for exceeding its memory limit. {_append_overhead_advice(_MEMORY_ADVICE, 'executor', memory)}"
    if HOST_OOM in message:
        return f"was {HOST_OOM}. {_append_executor_heap_advice(_HOST_ADVICE, memory)}"
    if status == EXIT_OOM:
        advice = _append_executor_heap_advice(_HEAP_ADVICE, memory)
        return f"exited with an OutOfMemoryError (exit code {status}), which usually means that its heap is too small. {advice}"
    return ""


def describe_suspected_exit_cause(status: int | None, memory: ProcessMemory) -> str:
    """Return the text that follows an executor's name if its exit only suggests a lack of memory or disk space, or ""."""
    if status == EXIT_SIGKILL:
        advice = _append_executor_heap_advice(_HOST_ADVICE, memory)
        return f"was killed by SIGKILL, possibly for lack of memory. Check that host's kernel log for the OOM killer. {advice}"
    if status == EXIT_NO_DIRECTORY:
        return f"could not create a scratch directory (exit code {status}), possibly because the disk is full. {_DISK_ADVICE}"
    return ""


def combine_failure_messages(executor_failure: str, stderr_cause: str, heaps_mb: Mapping[str, int]) -> list[str]:
    """Return the messages to display. A lack of heap is named once, although both sources usually report it.

    `heaps_mb` has the known heap sizes of the "driver" and of an "executor", and the "largest_driver" and "largest_executor".
    """
    if _HEAP_ADVICE in executor_failure and _HEAP_ADVICE in stderr_cause:
        return [executor_failure]
    if _HEAP_ADVICE in stderr_cause:
        stderr_cause = _append_heap_advice(stderr_cause, "executor", heaps_mb.get("executor", 0), heaps_mb.get("largest_executor", 0))
    elif _DRIVER_HEAP_ADVICE in stderr_cause or stderr_cause == _DRIVER_HEAP:
        stderr_cause = _append_heap_advice(stderr_cause, "driver", heaps_mb.get("driver", 0), heaps_mb.get("largest_driver", 0))
    return [message for message in (executor_failure, stderr_cause) if message]


def format_driver_notices(texts: Sequence[str], omitted: int) -> list[str]:
    """Return a driver's notices, followed by the number of notices that the worker has omitted."""
    if not omitted:
        return list(texts)
    noun = "warning" if omitted == 1 else "warnings"
    return [*texts, f"The driver has reported {omitted} more {noun}. The driver's stderr has all warnings."]


class StderrScanner:
    """Finds the causes that fail a task, a stage or the driver even if no executor exits. `cause` is the latest message, or ""."""

    def __init__(self) -> None:
        self.cause = ""
        self._incomplete_line = b""
        self._task_host = ""  # The host of the failed task whose stack trace is being read, or "".
        self._in_driver = False  # Whether that task ran in the driver.
        self._has_lost_task = False

    def scan_stderr_chunk(self, data: bytes) -> None:
        """Scan the next bytes of a driver's stderr."""
        lines, newline, rest = (self._incomplete_line + data).rpartition(b"\n")
        self._incomplete_line = rest[:LINE_BYTES]
        # Most output has no error, and a search of the whole chunk is much faster than a scan of each line.
        if newline and (self._task_host or any(marker in lines for marker in _ERROR_MARKERS)):
            for line in lines.split(b"\n"):
                self._scan_stderr_line(line)

    def _scan_stderr_line(self, line: bytes) -> None:
        if task := _LOST_TASK.search(line):
            self._task_host = task["host"].decode()
            self._in_driver = task["executor"] == b"driver"
            self._has_lost_task = True
        elif not _TRACE_LINE.match(line):
            self._task_host = ""
        if _BARRIER_ERROR in line:
            self.cause = _BARRIER
        elif existing := _EXISTING_OUTPUT_ERROR.search(line):
            self.cause = _EXISTING_OUTPUT.format(existing["path"].decode(errors="replace"))
        elif _MISSING_SCALA_2_12.search(line):
            self.cause = _OTHER_SCALA.format(built_for="2.12 or older", actual="2.13")
        elif _MISSING_SCALA_2_13.search(line):
            self.cause = _OTHER_SCALA.format(built_for="2.13", actual="2.12")
        elif self._task_host and b"No space left on device" in line and not _REMOTE_ERROR.search(line):
            self.cause = f"A task on {self._task_host} ran out of disk space for its scratch files or its output. {_DISK_ADVICE}"
        elif self._task_host and _HEAP_ERROR.search(line):
            advice = _DRIVER_HEAP_ADVICE if self._in_driver else _HEAP_ADVICE
            self.cause = f"A task on {self._task_host} ran out of heap (OutOfMemoryError). {advice}"
        elif self._task_host and _OFF_HEAP_ERROR.search(line):
            self.cause = f"A task on {self._task_host} ran out of off-heap memory in the native engine. {_OFF_HEAP_ADVICE}"
        elif not self.cause and _HEAP_ERROR.search(line) and self._is_error_from_driver(line):
            self.cause = _DRIVER_HEAP

    def _is_error_from_driver(self, line: bytes) -> bool:
        # After a task has failed, the driver's exception can have an executor's error as its cause.
        return bool(_UNCAUGHT_ERROR.match(line)) or (line.startswith(b"Caused by: java.lang.") and not self._has_lost_task)
