"""Start a JVM as an unprivileged user, and call its classes through the Py4J in Spark's distribution."""

from __future__ import annotations

import contextlib
import importlib
import os
import pwd
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

from ..untrusted_files import subprocess_user_arguments

MAIN_CLASS = "py4j.GatewayServer"
#: The server listens on a free port of loopback, prints that port and a token, and exits when its standard input closes.
_SERVER_ARGUMENTS = ("--die-on-broken-pipe", "--enable-auth", "0")
TIMEOUT_S = 600
_QUOTED_LOG_BYTES = 1000


class JvmError(Exception):
    """The JVM did not start, or a call failed."""


@dataclass(frozen=True)
class Jvm:
    """A running JVM. `classes` is the root of its packages, and `directory` is its temporary working directory."""

    classes: Any
    directory: str
    protocol: Any

    @contextlib.contextmanager
    def convert_java_errors(self, kind: type[Exception]) -> Iterator[None]:
        """Convert a Java exception to `kind`, with the messages of the exception and of its root cause."""
        try:
            yield
        except self.protocol.Py4JJavaError as error:
            raise kind(_describe_java_exception(error.java_exception)) from None


@contextlib.contextmanager
def open_jvm_gateway(command: Sequence[str], spark_home: str, user: str, environment: Mapping[str, str]) -> Iterator[Jvm]:
    """Run a command whose main class is MAIN_CLASS. Raises JvmError, also for a Java exception in the block."""
    sys.path += map(str, Path(spark_home).glob("python/lib/py4j-*.zip"))
    gateways = importlib.import_module("py4j.java_gateway")
    protocol = importlib.import_module("py4j.protocol")
    account = pwd.getpwnam(user)
    with tempfile.TemporaryDirectory(prefix="spark-ha-catalog-") as directory, tempfile.TemporaryFile() as log:
        os.chown(directory, account.pw_uid, account.pw_gid)
        with subprocess.Popen(
            [*command, *_SERVER_ARGUMENTS],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=log,
            text=True,
            cwd=directory,
            env={"PATH": "/usr/local/bin:/usr/bin:/bin", "HOME": account.pw_dir, "USER": user, "LANG": "C.UTF-8", **environment},
            **subprocess_user_arguments(account),
        ) as process:
            watchdog = threading.Timer(TIMEOUT_S, process.kill)
            watchdog.start()
            try:
                port, token = _read_gateway_port_and_token(process.stdout or ())
                gateway = gateways.JavaGateway(gateway_parameters=gateways.GatewayParameters(port=port, auth_token=token))
                jvm = Jvm(gateway.jvm, directory, protocol)
                with contextlib.closing(gateway), jvm.convert_java_errors(JvmError):
                    yield jvm
            except (EOFError, protocol.Py4JError):
                cause = f"did not finish within {TIMEOUT_S} s" if watchdog.finished.is_set() else "failed"
                raise JvmError(f"Java {cause}. Its log ends with: {_read_log_tail(log)}") from None
            finally:
                process.terminate()
                process.wait()
                watchdog.cancel()


def _read_gateway_port_and_token(output: IO[str] | Sequence[str]) -> tuple[int, str]:
    """Return the server's port and token. The lines before them come from spark-env.sh or from Java's options. Raises EOFError."""
    lines = (line.strip() for line in output)
    for line in lines:
        if line.isdigit():
            return int(line), next(lines, "")
    raise EOFError


def _describe_java_exception(exception: Any) -> str:
    root_cause = exception
    while root_cause.getCause() is not None:
        root_cause = root_cause.getCause()
    messages = [(error.getMessage() or error.getClass().getName()).partition("\n")[0].rstrip(".") for error in (exception, root_cause)]
    return messages[0] if messages[1] in messages[0] else f"{messages[0]} ({root_cause.getClass().getSimpleName()}: {messages[1]})"


def _read_log_tail(log: IO[bytes]) -> str:
    log.seek(max(0, log.seek(0, os.SEEK_END) - _QUOTED_LOG_BYTES))
    return " ".join(log.read().decode(errors="replace").split())
