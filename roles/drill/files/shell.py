"""Simulate a user who repeatedly runs a command in one spark-shell session during a drill.

The shell runs on a pseudo-terminal. At startup, the script stores a random session ID in a Scala variable. Each command runs a job and
prints that ID, which proves that the session is still the same. The script writes a JSON line per command, and types :quit on SIGTERM.
With --program wordcount, it instead runs one long word count and records its progress and result. Needs Python 3.11 and only the standard
library.
"""

from __future__ import annotations

import argparse
import fcntl
import json
import os
import pty
import re
import select
import signal
import socket
import struct
import subprocess
import termios
import time
from collections import Counter
from pathlib import Path
from typing import Any, TextIO

PROMPT = re.compile(rb"scala> ")
#: Matches the line that each test command prints. The terminal also echoes the Scala source, but its ${...} placeholders do not match.
ANSWER = re.compile(rb"<drill (\d+) ([0-9a-f-]{36}) (\d+) (\S+) \[([^\]\s]*)\]>")
#: These patterns match the word count's output: its session, the number of completed tasks, and the final histogram of word frequencies.
COUNTING = re.compile(rb"<counting ([0-9a-f-]{36}) (\S+) \[([^\]\s]*)\]>")
COUNTED = re.compile(rb"<progress (\d+)>|<counted ([0-9a-f-]{36}) (\S+) \[([^\]\s]*)\] ([0-9:,]*)>")
#: The size of the word count: stages, tasks per stage, words per task and distinct words.
STAGES, TASKS = 3, 20
WORDS_PER_TASK, WORDS = 500, 97
NUMBERS = 1000
RIGHT = NUMBERS * (NUMBERS + 1) // 2
KEPT_BYTES = 1 << 20


class ShellError(Exception):
    """The shell exited or timed out. The message includes its last output."""


class Shell:
    """A spark-shell on a pseudo-terminal. Reading raises ShellError if the shell exits or times out."""

    def __init__(self, command: list[str], environment: dict[str, str], log: Path) -> None:
        self._terminal, theirs = pty.openpty()
        # Make the terminal wide enough that no line wraps.
        fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 50, 1000, 0, 0))
        with log.open("ab") as errors:
            self.process = subprocess.Popen(
                command, stdin=theirs, stdout=theirs, stderr=errors, env={**environment, "TERM": "dumb"}, start_new_session=True
            )
        os.close(theirs)
        self._seen = b""

    def send_line(self, line: str) -> None:
        """Type a line and Enter."""
        os.write(self._terminal, line.encode() + b"\n")

    def read_until_match(self, pattern: re.Pattern[bytes], timeout_s: float) -> re.Match[bytes]:
        """Return the next match of `pattern` in the shell's output, and discard all output up to the match."""
        end = time.monotonic() + timeout_s
        while (found := pattern.search(self._seen)) is None:
            left = end - time.monotonic()
            if left <= 0 or not select.select([self._terminal], [], [], left)[0]:
                raise ShellError(f"timed out after {round(timeout_s, 1):g} s, last output: {self._last_output_line()}")
            try:
                more = os.read(self._terminal, 65536)
            except OSError:
                more = b""  # Linux raises EIO when the other end of the terminal is closed.
            if not more:
                raise ShellError(f"the shell exited with {self.process.wait()}, last output: {self._last_output_line()}")
            self._seen = (self._seen + more)[-KEPT_BYTES:]
        self._seen = self._seen[found.end() :]
        return found

    def _last_output_line(self) -> str:
        lines = self._seen.decode("utf-8", "replace").strip().splitlines()
        return lines[-1][-300:] if lines else "nothing"


def write_json_line(file: TextIO, entry: dict[str, Any]) -> None:
    """Append a JSON line and flush it, because the drill follows the file."""
    file.write(json.dumps(entry) + "\n")
    file.flush()


#: A Scala expression that lists the session's executors as host:port. Spark includes the driver in this list, but that entry is constant.
ALIVE = 'sc.statusTracker.getExecutorInfos.map(e => e.host + ":" + e.port).toSet.toSeq.sorted.mkString(",")'


def scala_drill_function_source() -> str:
    """Return Scala code that defines the function drill().

    drill() runs a job and prints the result, the session ID, the application ID and the executors. Each test command is then only a call
    of drill(), which the shell compiles quickly.
    """
    job = f"sc.parallelize(1 to {NUMBERS}, 2).map(_.toLong).sum().toLong"
    return f'def drill(number: Int) = println(s"<drill ${{number}} ${{session}} ${{{job}}} ${{sc.applicationId}} [" + {ALIVE} + "]>")'


def scala_word_count_source(task_ms: int) -> list[str]:
    """Return Scala code that prints the shell's session ID, starts a progress thread, and runs a word count.

    The word count has three stages, and each task takes `task_ms`.
    """
    done = (
        "s.getJobIdsForGroup(null).flatMap(j => s.getJobInfo(j).toSeq).flatMap(_.stageIds()).flatMap(i => s.getStageInfo(i).toSeq)"
        ".map(_.numCompletedTasks()).sum"
    )
    says = f"""while (true) {{ val s = sc.statusTracker; println(s"<progress ${{{done}}}>"); Thread.sleep(500) }}"""
    slow = f".mapPartitions {{ part => Thread.sleep({task_ms}); part }}"
    count = (
        f"sc.parallelize(1 to {TASKS}, {TASKS})"
        f'.flatMap {{ p => (1 to {WORDS_PER_TASK}).map(i => "w" + (p * {WORDS_PER_TASK} + i) % {WORDS}) }}'
        f"{slow}.map((_, 1)).reduceByKey(_ + _, {TASKS}){slow}.map {{ case (_, n) => (n, 1) }}.reduceByKey(_ + _, {TASKS}){slow}"
        '.collect.sorted.map { case (n, k) => s"${n}:${k}" }.mkString(",")'
    )
    return [
        f'println(s"<counting ${{session}} ${{sc.applicationId}} [" + {ALIVE} + "]>")',
        f"val says = new Thread(() => {says}); says.setDaemon(true); says.start()",
        f'{{ val counted = {count}; println(s"<counted ${{session}} ${{sc.applicationId}} [" + {ALIVE} + s"] ${{counted}}>") }}',
    ]


def expected_word_count_output() -> str:
    """Compute the word count's expected output without Spark: the number of words with each frequency."""
    words = Counter((p * WORDS_PER_TASK + i) % WORDS for p in range(1, TASKS + 1) for i in range(1, WORDS_PER_TASK + 1))
    return ",".join(f"{number}:{many}" for number, many in sorted(Counter(words.values()).items()))


def parse_executor_list(text: bytes) -> list[str]:
    """Parse the executor list in a command's output."""
    return [name for name in text.decode().split(",") if name]


def run_word_count(shell: Shell, task_ms: int, timeout_s: float, file: TextIO, ended: list[int]) -> None:
    """Run the word count, and record its progress and result. Raises ShellError."""
    first, *others = scala_word_count_source(task_ms)
    shell.send_line(first)
    session, app, executors = shell.read_until_match(COUNTING, timeout_s).groups()
    write_json_line(
        file,
        {
            "kind": "counting",
            "at": time.monotonic(),
            "session": session.decode(),
            "app": app.decode(),
            "executors": parse_executor_list(executors),
        },
    )
    begin = time.monotonic()
    for line in others:
        shell.send_line(line)
    total, before = STAGES * TASKS, -1
    while not ended:
        found = shell.read_until_match(COUNTED, begin + timeout_s - time.monotonic())
        if found[1] is None:
            break
        done = min(int(found[1]), total)
        if done != before:
            write_json_line(file, {"kind": "progress", "at": time.monotonic(), "done": done, "total": total})
        before = done
    else:
        raise ShellError("interrupted by a signal")
    session, app, executors, counted = found.groups()[1:]
    error = (
        None if counted.decode() == expected_word_count_output() else f"{counted.decode()[:200]}, {expected_word_count_output()} expected"
    )
    entry = {
        "kind": "wordcount",
        "begin": begin,
        "end": time.monotonic(),
        "wall": time.time(),
        "ok": error is None,
        "error": error,
        "total": total,
    }
    write_json_line(file, {**entry, "session": session.decode(), "app": app.decode(), "executors": parse_executor_list(executors)})


def run_test_command(shell: Shell, number: int, timeout_s: float) -> dict[str, Any]:
    """Run one command in the shell and return its record."""
    begin = time.monotonic()
    entry: dict[str, Any] = {"kind": "answer", "number": number, "begin": begin, "wall": time.time()}
    try:
        shell.send_line(f"drill({number})")
        # Skip late output from earlier commands that timed out.
        while int((found := shell.read_until_match(ANSWER, begin + timeout_s - time.monotonic()))[1]) < number:
            pass
    except (ShellError, OSError) as error:
        return {**entry, "end": time.monotonic(), "ok": False, "error": str(error)[:500]}
    echoed, session, total, app = (group.decode() for group in found.groups()[:4])
    error_text = None if (echoed, total) == (str(number), str(RIGHT)) else f"{echoed}: {total}, {RIGHT} expected for {number}"
    return {
        **entry,
        "end": time.monotonic(),
        "ok": error_text is None,
        "error": error_text,
        "session": session,
        "app": app,
        "executors": parse_executor_list(found[5]),
    }


def main() -> None:
    """Run commands in the shell until stopped."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, help="output file for the JSON lines")
    parser.add_argument("--log", required=True, help="file for the shell's stderr")
    parser.add_argument("--program", choices=("answers", "wordcount"), default="answers", help="what to run in the shell")
    parser.add_argument("--seconds", type=float, default=40.0, help="how long the word count takes on one core")
    parser.add_argument("--pause-s", type=float, default=1.0)
    parser.add_argument("--start-timeout-s", type=float, default=180.0)
    parser.add_argument("--answer-timeout-s", type=float, default=120.0)
    parser.add_argument("--answers", type=int, default=0, help="stop after this many commands (0: unlimited)")
    parser.add_argument("--ready-after", type=int, default=2, help="successful commands before the shell counts as ready")
    parser.add_argument("command", nargs="+", help="the spark-shell and its options, after --")
    options = parser.parse_args()
    ended: list[int] = []
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda caught, _frame: ended.append(caught))
    with open(options.out, "w", encoding="utf-8") as file:  # noqa: PTH123
        begin = time.monotonic()
        write_json_line(file, {"kind": "begin", "monotonic": begin, "wall": time.time(), "host": socket.gethostname()})
        shell = Shell(options.command, dict(os.environ), Path(options.log))
        try:
            shell.read_until_match(PROMPT, options.start_timeout_s)
            # spark-shell shows its prompt when a master has accepted it.
            write_json_line(file, {"kind": "prompt", "seconds": time.monotonic() - begin})
            shell.send_line("val session = java.util.UUID.randomUUID.toString")
            done, right, ready = 0, 0, False
            if options.program == "wordcount":
                run_word_count(
                    shell, round(1000 * options.seconds / (STAGES * TASKS)), options.seconds + options.answer_timeout_s, file, ended
                )
                ended.append(0)
            else:
                shell.send_line(scala_drill_function_source())
            while not ended and (options.answers == 0 or done < options.answers):
                done += 1
                result = run_test_command(shell, done, options.answer_timeout_s)
                write_json_line(file, result)
                right += result["ok"]
                if not ready and right >= options.ready_after:
                    ready = True
                    write_json_line(file, {"kind": "ready", "monotonic": time.monotonic(), "wall": time.time()})
                if shell.process.poll() is not None:
                    break
                time.sleep(options.pause_s)
            shell.send_line(":quit")
            write_json_line(file, {"kind": "end", "monotonic": time.monotonic(), "code": shell.process.wait(30)})
        except (ShellError, OSError, subprocess.TimeoutExpired) as error:
            write_json_line(file, {"kind": "lost", "monotonic": time.monotonic(), "error": str(error)[:500]})
        finally:
            shell.process.terminate()


if __name__ == "__main__":
    main()
