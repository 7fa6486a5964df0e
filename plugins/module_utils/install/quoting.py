"""Quote text for systemd units and sudoers files. No I/O.

Java's formats are in java_text.py. Shell scripts use Ansible's filter ``quote``.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Mapping
from typing import Any

CONTROL = re.compile(r"[\x00-\x1f\x7f]")
_PLAIN_WORD = re.compile(r"[\w@%+=:,./*-]+", re.ASCII)
#: Matches a user, %group or +netgroup that needs no quotes in sudoers. Upper-case names need quotes, because sudo reads them as aliases.
_PLAIN_ACCOUNT = re.compile(r"[%+]?[a-z_][\w.-]*", re.ASCII)


def escape_unit_value(value: Any) -> str:
    """Return the value of a setting that systemd does not split, such as WorkingDirectory. Raises ValueError for a multi-line value."""
    text = str(value)
    if CONTROL.search(text) or text.endswith("\\"):
        raise ValueError(f"{text!r} cannot be written to a systemd unit. Remove the control characters and any trailing backslash.")
    return text.replace("%", "%%")


def _quote_unit_word(text: str) -> str:
    """Quote and escape text so that systemd reads it as one literal word."""
    if not _PLAIN_WORD.fullmatch(text):
        escaped = text.replace("\\", "\\\\").replace('"', '\\"')
        text = '"' + CONTROL.sub(lambda match: f"\\x{ord(match[0]):02x}", escaped) + '"'
    return text.replace("%", "%%")


def quote_unit_paths(paths: Iterable[str], prefix: str = "") -> str:
    """Return a list of paths for a setting such as ReadWritePaths. Raises ValueError for a control character."""
    words = [f"{prefix}{path}" for path in paths]
    for word in words:
        escape_unit_value(word)  # systemd does not resolve C escapes in these settings.
    return " ".join(map(_quote_unit_word, words))


def mount_unit_name(path: str) -> str:
    """Return the name of a mount point's unit, as `systemd-escape --path --suffix=mount` does."""
    escaped = re.sub(rb"^\.|[^\w:./]", lambda match: b"\\x%02x" % match[0][0], path.strip("/").encode())
    return f"{escaped.decode().replace('/', '-')}.mount"


def quote_unit_environment(variables: Mapping[str, Any]) -> str:
    """Return the value of Environment."""
    return " ".join(_quote_unit_word(f"{name}={value}") for name, value in variables.items())


def quote_unit_command(words: Iterable[Any]) -> str:
    """Return a command line for a setting such as ExecStart. The program receives each word literally."""
    return " ".join(_quote_unit_word(str(word).replace("$", "$$")) for word in words)


def quote_unit_script(script: str, **values: Any) -> str:
    """Return a command line that runs a shell script. Each ``{name}`` in the script is replaced by a quoted word or list of words."""
    quoted = {name: shlex.join(map(str, value if isinstance(value, list | tuple) else [value])) for name, value in values.items()}
    text = script.format_map(quoted)
    if CONTROL.search(text) or re.search(r"['\\]", text):
        return quote_unit_command(["/bin/sh", "-c", text])
    return "/bin/sh -c '" + text.replace("$", "$$").replace("%", "%%") + "'"


def quote_sudoers_account(name: Any) -> str:
    """Return a user or group name for a sudoers rule. Raises ValueError if sudo cannot represent the name."""
    text = str(name)
    if not text or CONTROL.search(text) or re.search(r'["\\]', text):
        raise ValueError(f"{text!r} cannot be written to a sudoers file. Use a name without quotes, backslashes and control characters.")
    return text if _PLAIN_ACCOUNT.fullmatch(text) else f'"{text}"'
