"""The excerpt of a failed driver's stderr names the exception, even if stack frames and log records follow it."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from sparkd.util.stderr_excerpt import (
    LINE_LENGTH,
    TAIL_BYTES,
    Excerpt,
    build_excerpt,
    describe_last_lines,
    exception_summary,
    last_exception,
    uncaught_exception,
)

#: The output of real drivers on Spark 3.5.9 and 4.3.0, with shortened paths.
RECORDED = Path(__file__).parents[1] / "fixtures/stderr"
FRAMES = "\tat org.apache.spark.Main.run(Main.java:1)\n" * 50
RECORD = "26/01/01 12:00:00 INFO SparkContext: Invoking stop() from shutdown hook\n"
JVM = 'Exception in thread "main" java.lang.reflect.InvocationTargetException'
OWN_FRAME = '  File "job.py", line 1, in <module>\n    run()'
PYTHON = f"Traceback (most recent call last):\n{OWN_FRAME}\n"


@pytest.mark.parametrize(
    ("log", "exception"),
    [
        (f"{JVM}\n{FRAMES}Caused by: A\n{FRAMES}Caused by: B\nsecond line\n{FRAMES}", f"{JVM}\nCaused by: B"),
        (f"Caused by: earlier\n{JVM}\n{FRAMES}{RECORD}Caused by: later\n", JVM),
        (f"{JVM} of run 1\nCaused by: A\n{JVM} of run 2\n", f"{JVM} of run 2"),
        (f"{PYTHON}Py4JJavaError: failed\n{FRAMES}Caused by: A\n", f"Py4JJavaError: failed\nCaused by: A\n{OWN_FRAME}"),
        (
            f"{PYTHON}Py4JJavaError: failed\n: Job aborted: limit\n{FRAMES}: other\n",
            f"Py4JJavaError: failed\n: Job aborted: limit\n{OWN_FRAME}",
        ),
        (f"{PYTHON}Py4JJavaError: failed\n: Job aborted\n{FRAMES}Caused by: A\n", f"Py4JJavaError: failed\nCaused by: A\n{OWN_FRAME}"),
        (f"{JVM}{'x' * 5000}\n", f"{JVM}{'x' * 5000}"[:LINE_LENGTH]),
        (FRAMES, ""),
    ],
    ids=["root cause", "unrelated causes", "last run", "python", "py4j message", "py4j root cause", "long line", "no exception"],
)
def test_exception_above_the_tail(log: str, exception: str) -> None:
    assert build_excerpt((log + RECORD * 60).encode(), False) == Excerpt(RECORD * 40, exception)


def test_an_exception_in_the_tail_is_not_repeated() -> None:
    log = f"{PYTHON}ValueError: bad\n"
    assert build_excerpt(log.encode(), False) == Excerpt(log)


def test_the_tail_is_limited_and_starts_with_a_complete_line() -> None:
    assert build_excerpt(b"ial\nlast \xff", True) == Excerpt("last \N{REPLACEMENT CHARACTER}")
    assert build_excerpt(b"x" * 3 * TAIL_BYTES, False) == Excerpt("x" * TAIL_BYTES)


@pytest.mark.parametrize("frames", ["", "\tat com.shop.Orders.run(Orders.java:1)\n" * 50], ids=["in the tail", "above the tail"])
def test_a_killed_python_worker_is_named_as_the_cause(frames: str) -> None:
    crash = "org.apache.spark.SparkException: Python worker exited unexpectedly (crashed).\n"
    log = f"{PYTHON}Py4JJavaError: failed\n: Job aborted: {crash}{frames}Caused by: java.io.EOFException\n{RECORD}"
    first, cause, *_ = build_excerpt(log.encode(), False).exception.splitlines()
    assert first == "Py4JJavaError: failed" and "Python worker exited unexpectedly" in cause and "spark.executor.pyspark.memory" in cause
    assert build_excerpt(f"{crash}{RECORD}{PYTHON}ValueError: a later failure\n".encode(), False).exception == ""


@pytest.mark.parametrize("version", ["3.5", "4.3"])
@pytest.mark.parametrize(
    ("case", "expected"),
    [
        ("rdd_error", ['orders.py", line 15', "ZeroDivisionError"]),
        ("lost_executor", ['orders.py", line 21', "ExecutorLostFailure"]),
        ("driver_heap", ['orders.py", line 18', "Java heap space"]),
        ("jar", ["Orders.price(Orders.java:4)", "\tat com.shop.Orders.main(Orders.java:7)", "/ by zero"]),
    ],
)
def test_real_output_shows_only_the_programs_frames(version: str, case: str, expected: list[str]) -> None:
    result = build_excerpt((RECORDED / f"{version}-{case}.txt").read_bytes(), False)
    shown = result.exception + result.tail
    assert [text for text in expected if text not in shown] == []
    assert [text for text in ("at org.apache", "at java.base", "at scala", "at py4j", "/opt/spark") if text in shown] == []
    assert ("The driver ran out of heap" in result.cause) == (case == "driver_heap")


def test_the_programs_frames_outlast_many_log_records() -> None:
    log = (RECORDED / "4.3-jar.txt").read_bytes() + RECORD.encode() * 60
    assert build_excerpt(log, False).exception.count("\tat com.shop.Orders.") == 3


def test_the_frames_of_libraries_do_not_displace_the_programs_frame() -> None:
    frames = "".join(f'  File "/env/site-packages/pandas/frame.py", line {line}, in apply\n    apply()\n' for line in range(30))
    assert build_excerpt(f"{PYTHON}{frames}KeyError: 1\n".encode(), False).exception == f"KeyError: 1\n{OWN_FRAME}"


def test_a_program_in_a_directory_named_pyspark_keeps_its_frames() -> None:
    log = PYTHON.replace("job.py", "/srv/pyspark/job.py")
    assert build_excerpt((log + FRAMES).encode(), False).tail == f"{log}\t... 50 framework frame(s)\n"


def run_python(directory: Path, program: str) -> bytes:
    """Return the stderr of a program, followed by Spark's shutdown records."""
    (directory / "job.py").write_text(program)
    return subprocess.run([sys.executable, "job.py"], cwd=directory, capture_output=True, check=False).stderr + 3 * RECORD.encode()


@pytest.mark.parametrize("later", ["", "print(60 * 'checked\\n', file=sys.stderr)", f"print({RECORD!r}, file=sys.stderr)"])
def test_a_handled_exception_is_not_the_cause(tmp_path: Path, later: str) -> None:
    log = run_python(
        tmp_path, f"import logging, sys\ntry: 1 / 0\nexcept Exception: logging.exception('a')\n{later}\nsys.exit('14 rows failed')"
    )
    assert (uncaught_exception(log), last_exception(log)) == ("", "ZeroDivisionError: division by zero")
    assert describe_last_lines(build_excerpt(log, False).tail).endswith("\n14 rows failed")


@pytest.mark.parametrize(
    ("program", "expected"),
    [
        ("x = (", "SyntaxError: '(' was never closed"),
        ("if 1:\nx", "IndentationError: expected an indented block after 'if' statement on line 1"),
        ("raise ValueError('\\n3 columns are missing')", "ValueError:\n3 columns are missing"),
        ("raise ValueError('\\n  no id\\n  no day\\n')", "ValueError:\nno id\nno day"),
        (
            "try: int('a')\nexcept Exception as e: raise ExceptionGroup('loads', [KeyError(1), e]) from None",
            "ExceptionGroup: loads (2 sub-exceptions)\nKeyError: 1\nValueError: invalid literal for int() with base 10: 'a'",
        ),
    ],
)
def test_each_form_of_an_uncaught_exception_is_found(tmp_path: Path, program: str, expected: str) -> None:
    log = run_python(tmp_path, program)
    assert uncaught_exception(log) == expected
    assert exception_summary(log).startswith(expected)


@pytest.mark.parametrize(
    "later",
    [
        "INFO:py4j.clientserver:Closing down clientserver connection\n",
        f"{RECORD}java.io.IOException: closed\n{FRAMES}",
        "2027-01-01 12:00:00,123 INFO SparkContext: Successfully stopped SparkContext\n",
        f"Exception ignored in: <function A.__del__>\n{PYTHON}OSError: closed\n",
    ],
)
def test_the_output_of_the_shutdown_does_not_hide_an_uncaught_exception(later: str) -> None:
    assert uncaught_exception(f"{PYTHON}KeyError: 1\n{later}".encode()) == "KeyError: 1"


def test_a_long_message_of_spark_belongs_to_its_exception() -> None:
    error = "pyspark.errors.exceptions.captured.AnalysisException: [UNRESOLVED_COLUMN] x;"
    log = f"{PYTHON}{error}\n'Project ['x]\n+- Range (0, 1)\n\n"
    assert uncaught_exception((log + RECORD).encode()) == error
    assert uncaught_exception(f"{log}14 rows failed\n".encode()) == ""


@pytest.mark.parametrize("path", sorted(RECORDED.iterdir()), ids=lambda path: path.name)
def test_the_exception_of_a_real_driver_is_its_cause(path: Path) -> None:
    assert uncaught_exception(path.read_bytes())


def test_the_last_lines_are_labelled() -> None:
    assert describe_last_lines("a\nb\n\nc\npsql: no such table\n") == "Last lines of stderr:\nb\nc\npsql: no such table"
    assert describe_last_lines(RECORD) == ""
