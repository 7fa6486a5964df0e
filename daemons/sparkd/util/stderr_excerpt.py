"""Select the lines of a failed driver's stderr that `sparkd status` and the web UI show. No I/O."""

from __future__ import annotations

import re
from dataclasses import dataclass

from ..core.diagnosis import StderrScanner

#: Bytes from the end of stderr that are searched for an exception.
SEARCH_BYTES = 256 * 1024
#: The limits of the tail.
TAIL_LINES, TAIL_BYTES = 40, 8 * 1024
#: Maximum characters in each line of the exception summary.
LINE_LENGTH = 1000
#: Maximum number of the program's frames in the exception summary.
SUMMARY_FRAMES = 6
#: Maximum number of lines that are quoted of a log's end, of a message that starts with a line break, and of an exception group's members.
QUOTED_LINES = 3
EXCEPTION_LABEL = "Last exception in stderr:"
LAST_LINES_LABEL = "Last lines of stderr:"

#: The packages of the JVM, Spark and their usual libraries. All other classes count as the program's own.
_FRAMEWORK_PACKAGES = (
    rb"javax?|jdk|sun|com\.sun|scala|py4j|org\.apache(?!\.spark\.examples)|org\.sparkproject|org\.codehaus"
    rb"|io\.netty|io\.delta|com\.google\.common|com\.fasterxml|com\.esotericsoftware|com\.amazonaws|software\.amazon"
)
#: Matches consecutive frames of these packages. The name of a module or a class loader can precede a class.
_FRAMEWORK_FRAMES = re.compile(rb"^(?:\t+at (?:[\w.@-]*/){0,2}(?:" + _FRAMEWORK_PACKAGES + rb")\..*\n)+", re.MULTILINE)
#: Matches consecutive frames of PySpark and Py4J with their source lines.
_PYSPARK_FRAMES = re.compile(rb'^(?:  File "(?>[^"\n]*?(?:/python|-packages|\.zip)/(?:pyspark|py4j)/).*\n(?:    .*\n)*)+', re.MULTILINE)
#: Matches Python's underline of a source line, except in a syntax error. PySpark's rebuilt tracebacks misplace these lines.
_UNDERLINE = re.compile(rb"^ +[~^]{2,}\n(?!SyntaxError|IndentationError)", re.MULTILINE)
_JVM_FRAME = re.compile(rb"^\tat .*", re.MULTILINE)
_PYTHON_FRAME = re.compile(rb'^  File ".*(?:\n    .*)?', re.MULTILINE)
#: Matches the path of Python's standard library or of an installed package.
_LIBRARY_PATH = re.compile(rb"/lib/python3|-packages/")

#: Matches an exception up to the line that names it. A JVM prints that line before the stack frames, and Python prints it after them.
_EXCEPTION = re.compile(
    rb"""^(?:
        Traceback\ \(most\ recent\ call\ last\):\r?\n(?:[ \t].*\n)++
        | \ \ File\ ".*\n(?:\ {4}.*\n)*+(?=SyntaxError|IndentationError|TabError)  # In the main script, the error has no traceback.
        | (?P<group>\ \ \+\ Exception\ Group\ Traceback\ .*\n)(?:\ \ \|\ \ .*\n)*+\ \ \|\ (?=\S)
        | (?=Exception\ in\ thread\ "main"\ )
    )(?P<line>.+)""",
    re.MULTILINE | re.VERBOSE,
)
#: Matches an exception in a finalizer, which does not end the program and often follows the exception that does.
_IGNORED_EXCEPTION = re.compile(rb"^Exception ignored .*\nTraceback .*\n(?: .*\n)++.*\n", re.MULTILINE)
#: Matches the line that names a member of an exception group.
_GROUP_MEMBER = re.compile(rb"^ {4}\| ([\w.]+(?:: .*)?)$", re.MULTILINE)
#: Matches a log record of Spark, and Py4J's record of its shutdown. Such records also follow an uncaught exception.
_SPARK_RECORD = re.compile(
    r'\d\d/\d\d/\d\d [\d: ]*[A-Z]+ |\{"ts"'  # Spark's default formats.
    r"|\d[\dT:,./ -]*(?:INFO|WARN) +[A-Z][\w$]+:"  # Another date format. Python's loggers rarely have the name of a class.
    r"|.*Closing down clientserver"
)
#: Matches a line of a JVM's stack trace.
_JVM_TRACE_LINE = re.compile(r"\t|Caused by: |(?:[a-z]\w*\.){2,}[A-Z][\w$]*(?::|$)")
#: Matches the start of a log record, which is a date or a JSON object. A log record ends a stack trace.
_LOG_RECORD = re.compile(rb'^(?:\d+[-/]\d+[-/]\d+|\{")', re.MULTILINE)
#: Matches a cause. Py4J's error names only the failed call, and its next line has the Java exception after a colon.
_CAUSE = re.compile(rb"(?:^Caused by|(?<=\A\n)): .*", re.MULTILINE)
#: Spark reports a Python worker that died with this text. The root cause in the stack trace is then only a closed connection.
_WORKER_EXIT = b"Python worker exited unexpectedly"
_WORKER_EXIT_CAUSE = (
    b"Caused by: " + _WORKER_EXIT + b". It crashed or was killed, often because the executor's host ran out of memory. Check that host's "
    b"kernel log for the OOM killer. To get a MemoryError with a traceback instead, set spark.executor.pyspark.memory."
)


@dataclass(frozen=True, slots=True)
class Excerpt:
    """The end of a log. `exception` has the last exception, its root cause and the program's frames, unless `tail` does."""

    tail: str
    exception: str = ""
    cause: str = ""  # See StderrScanner.


def build_excerpt(data: bytes, truncated: bool) -> Excerpt:
    """Return the excerpt of `data`, the end of a log. `truncated` means that the log has earlier bytes."""
    scanner = StderrScanner()
    scanner.scan_stderr_chunk(data + b"\n")
    log = _collapse_framework_frames(data)
    lines = log[-TAIL_BYTES:].splitlines(keepends=True)
    if (truncated or len(log) > TAIL_BYTES) and len(lines) > 1:
        del lines[0]  # The first line is probably incomplete.
    tail = b"".join(lines[-TAIL_LINES:])
    summary = _summarize_exception(log, tail_start=len(log) - len(tail))
    return Excerpt(tail.decode(errors="replace"), _truncate_and_join_lines(summary), scanner.cause)


def exception_summary(data: bytes) -> str:
    """Return the last exception, its root cause and the program's frames, even if the tail has them. Frames are indented."""
    log = _collapse_framework_frames(_IGNORED_EXCEPTION.sub(b"", data))
    return _truncate_and_join_lines(_summarize_exception(log, tail_start=len(log)))


def _truncate_and_join_lines(lines: list[bytes]) -> str:
    return "\n".join(line.decode(errors="replace").rstrip()[:LINE_LENGTH] for line in lines)


def last_exception(log: bytes) -> str:
    """Return the first line of the last exception and of its root cause, or "". The lines are not shortened."""
    last, trace = _find_exception(_IGNORED_EXCEPTION.sub(b"", log))
    if last is None:
        return ""
    return "\n".join(line.decode(errors="replace").rstrip() for line in _describe_exception(last, trace))


def uncaught_exception(log: bytes) -> str:
    """Return the result of `last_exception` if that exception has ended the program, or else "".

    Python prints a handled exception like an uncaught exception, so the result is "" if other output of the program follows it.
    """
    last, trace = _find_exception(_IGNORED_EXCEPTION.sub(b"", log))
    return "" if last is None or _is_followed_by_program_output(last, trace) else last_exception(log)


def describe_last_lines(tail: str, exception: str = "") -> str:
    """Return a label and the last lines of a log that follow `exception` and precede Spark's shutdown records, or "" if there are none."""
    lines = _select_last_program_output(tail)[-QUOTED_LINES:]
    exception_line = exception.partition("\n")[0]
    if exception_line in lines:
        del lines[: lines.index(exception_line) + 1]
    return _label_lines(LAST_LINES_LABEL, lines)


def describe_possible_causes(tail: str, exception: str) -> str:
    """Return the last exception and the later output with their labels. Either can be the cause of a failure, and either can be missing."""
    return "\n".join(filter(None, (_label_lines(EXCEPTION_LABEL, exception.splitlines()), describe_last_lines(tail, exception))))


def _label_lines(label: str, lines: list[str]) -> str:
    return "\n".join([label, *(line[:LINE_LENGTH] for line in lines)]) if lines else ""


def _select_last_program_output(text: str) -> list[str]:
    """Return the last consecutive lines that do not belong to a log record of Spark, without empty lines."""
    output: list[str] = []
    is_in_record = False
    for line in filter(None, map(str.rstrip, text.splitlines())):
        if _SPARK_RECORD.match(line) or (is_in_record and _JVM_TRACE_LINE.match(line)):
            is_in_record = True
        elif is_in_record:
            output = [line]
            is_in_record = False
        else:
            output.append(line)
    return output


def _find_exception(log: bytes) -> tuple[re.Match[bytes] | None, bytes]:
    """Return the last exception, and the text between its line and the next log record."""
    exceptions = list(_EXCEPTION.finditer(log))
    if not exceptions:
        return None, b""
    return exceptions[-1], _LOG_RECORD.split(log[exceptions[-1].end() :], maxsplit=1)[0]


def _describe_exception(exception: re.Match[bytes], trace: bytes) -> list[bytes]:
    """Return the line that names an exception, followed by its root cause, its group's members, or the start of its message."""
    if exception["group"]:
        return [exception["line"], *_GROUP_MEMBER.findall(trace)[:QUOTED_LINES]]
    details = _CAUSE.findall(trace)[-1:]
    if not details and _starts_with_line_break(exception):
        details = [line.strip() for line in trace.strip().partition(b"\n\n")[0].splitlines()[:QUOTED_LINES]]
    return [exception["line"], *details]


def _starts_with_line_break(exception: re.Match[bytes]) -> bool:
    """Return whether an exception's message starts with a line break. Python omits the colon if there is no message."""
    return bool(re.fullmatch(rb"[\w.]+:\s*", exception["line"]))


def _is_followed_by_program_output(exception: re.Match[bytes], trace: bytes) -> bool:
    """Return whether a line after an exception may not belong to it. Further lines of a plain Python message look like any other output."""
    if exception["line"].startswith(b"Exception in thread"):
        return False  # A JVM prints this text only for an uncaught exception.
    # This offset in `trace` lies in the last line that certainly belongs to the exception.
    offset = trace.rfind(b"\n\tat ") + 1
    if exception["line"].startswith((b"pyspark.", b"py4j.")):  # Spark's long messages end with an empty line.
        offset = max(offset, trace.rfind(b"\n\n"))
    if _starts_with_line_break(exception):
        offset = max(offset, len(trace) - len(trace.lstrip()))
    later_lines = exception.string[exception.end() + offset :].partition(b"\n")[2].decode(errors="replace")
    return any(not line[0].isspace() for line in _select_last_program_output(later_lines))


def _collapse_framework_frames(log: bytes) -> bytes:
    """Replace each run of stack frames that are not the program's own with one line."""
    log = _UNDERLINE.sub(b"", log)
    log = _FRAMEWORK_FRAMES.sub(lambda frames: b"\t... %d framework frame(s)\n" % frames[0].count(b"\n"), log)
    return _PYSPARK_FRAMES.sub(lambda frames: b"  ... %d PySpark frame(s)\n" % frames[0].count(b'  File "'), log)


def _summarize_exception(log: bytes, tail_start: int) -> list[bytes]:
    """Return the lines of `Excerpt.exception`."""
    last, trace = _find_exception(log)
    if last is None:
        return []
    is_in_tail = last.start() >= tail_start
    frames = [] if is_in_tail else _user_code_frames(last[0], trace)
    if _WORKER_EXIT in last["line"] + trace:
        return [last["line"], _WORKER_EXIT_CAUSE, *frames]
    return [] if is_in_tail else [*_describe_exception(last, trace), *frames]


def _user_code_frames(python_trace: bytes, jvm_trace: bytes) -> list[bytes]:
    """Return the program's innermost distinct frames in a collapsed stack trace. Python prints them last, and a JVM prints them first."""
    python_frames = list(dict.fromkeys(_PYTHON_FRAME.findall(python_trace)))
    if python_frames:
        outside_libraries = [frame for frame in python_frames if not _LIBRARY_PATH.search(frame)]
        return (outside_libraries or python_frames)[-SUMMARY_FRAMES:]
    return list(dict.fromkeys(_JVM_FRAME.findall(jvm_trace)))[:SUMMARY_FRAMES]
