"""The excerpt of a failed driver's stderr names the exception, even if stack frames and log records follow it."""

from __future__ import annotations

import pytest

from sparkd.util.stderr_excerpt import LINE_LENGTH, TAIL_BYTES, Excerpt, excerpt

FRAMES = "\tat org.example.Main.run(Main.java:1)\n" * 50
RECORD = "26/01/01 12:00:00 INFO SparkContext: Invoking stop() from shutdown hook\n"
JVM = 'Exception in thread "main" java.lang.reflect.InvocationTargetException'
PYTHON = 'Traceback (most recent call last):\n  File "job.py", line 1, in <module>\n    run()\n'


@pytest.mark.parametrize(
    ("log", "exception"),
    [
        (f"{JVM}\n{FRAMES}Caused by: A\n{FRAMES}Caused by: B\nsecond line\n{FRAMES}", f"{JVM}\nCaused by: B"),
        (f"Caused by: earlier\n{JVM}\n{FRAMES}{RECORD}Caused by: later\n", JVM),
        (f"{JVM} of run 1\nCaused by: A\n{JVM} of run 2\n", f"{JVM} of run 2"),
        (f"{PYTHON}Py4JJavaError: failed\n{FRAMES}Caused by: A\n", "Py4JJavaError: failed\nCaused by: A"),
        (f"{PYTHON}Py4JJavaError: failed\n: Job aborted: limit\n{FRAMES}: other\n", "Py4JJavaError: failed\n: Job aborted: limit"),
        (f"{PYTHON}Py4JJavaError: failed\n: Job aborted\n{FRAMES}Caused by: A\n", "Py4JJavaError: failed\nCaused by: A"),
        (f"{JVM}{'x' * 5000}\n", f"{JVM}{'x' * 5000}"[:LINE_LENGTH]),
        (FRAMES, ""),
    ],
    ids=["root cause", "unrelated causes", "last run", "python", "py4j message", "py4j root cause", "long line", "no exception"],
)
def test_exception_above_the_tail(log: str, exception: str) -> None:
    assert excerpt((log + RECORD * 60).encode(), False) == Excerpt(RECORD * 40, exception)


def test_an_exception_in_the_tail_is_not_repeated() -> None:
    log = f"{PYTHON}ValueError: bad\n"
    assert excerpt(log.encode(), False) == Excerpt(log)


def test_the_tail_is_limited_and_starts_with_a_complete_line() -> None:
    assert excerpt(b"ial\nlast \xff", True) == Excerpt("last \N{REPLACEMENT CHARACTER}")
    assert excerpt(b"x" * 3 * TAIL_BYTES, False) == Excerpt("x" * TAIL_BYTES)


@pytest.mark.parametrize("frames", ["", FRAMES], ids=["in the tail", "above the tail"])
def test_a_killed_python_worker_is_named_as_the_cause(frames: str) -> None:
    crash = "org.apache.spark.SparkException: Python worker exited unexpectedly (crashed).\n"
    log = f"{PYTHON}Py4JJavaError: failed\n: Job aborted: {crash}{frames}Caused by: java.io.EOFException\n{RECORD}"
    first, cause = excerpt(log.encode(), False).exception.splitlines()
    assert first == "Py4JJavaError: failed" and "Python worker exited unexpectedly" in cause and "spark.executor.pyspark.memory" in cause
    assert excerpt(f"{crash}{RECORD}{PYTHON}ValueError: a later failure\n".encode(), False).exception == ""
