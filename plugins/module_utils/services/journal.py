"""Read a unit's systemd journal for error messages, with configured secrets masked."""

from __future__ import annotations

import contextlib
import subprocess
from collections.abc import Iterable
from pathlib import Path

from .. import untrusted_files
from .excerpt import Start, build_log_excerpt, find_secrets_in_config, last_failure_lines, log_lines_of_unit_start

MAX_ENTRIES = 2000
MAX_FILE_BYTES = 1 << 20


def read_configured_secrets(directories: Iterable[str]) -> set[str]:
    """Return the secrets in the files of configuration directories. In .secret, .key and .keys files, every word is a secret."""
    found: set[str] = set()
    for directory in directories:
        for path in Path(directory).glob("*"):
            with contextlib.suppress(OSError):
                text = untrusted_files.read_bytes(path, MAX_FILE_BYTES).decode(errors="replace")
                found.update(text.split() if path.suffix in (".secret", ".key", ".keys") else find_secrets_in_config(text))
    return found


def read_startup_log_excerpt(unit: str, start: Start, secret_directories: Iterable[str]) -> list[str]:
    """Return the relevant journal lines of one start, or no lines if the journal cannot be read."""
    return list(build_log_excerpt(log_lines_of_unit_start(_run_journalctl(unit), start), read_configured_secrets(secret_directories)))


def read_last_error(unit: str, secret_directories: Iterable[str]) -> str:
    """Return the error of a unit's latest failed start, or an empty string if the journal cannot be read."""
    return " ".join(build_log_excerpt(last_failure_lines(_run_journalctl(unit)), read_configured_secrets(secret_directories)))


def _run_journalctl(unit: str) -> str:
    fields = "--output-fields=MESSAGE,INVOCATION_ID,_SYSTEMD_INVOCATION_ID"
    command = ["journalctl", "--unit", unit, "--boot", f"--lines={MAX_ENTRIES}", "--output=json", "--all", "--no-pager", fields]
    try:
        done = subprocess.run(command, capture_output=True, timeout=20, check=False, stdin=subprocess.DEVNULL)
    except (OSError, subprocess.SubprocessError):
        return ""
    return done.stdout.decode(errors="replace")
