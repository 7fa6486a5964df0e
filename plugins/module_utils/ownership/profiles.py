"""Find and disable the settings in a login profile that select another installation. No I/O."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass

#: The files that login shells read on the supported distributions, in addition to /etc/profile.d.
SYSTEM_FILES = ("/etc/environment", "/etc/profile", "/etc/profile.local", "/etc/bash.bashrc", "/etc/bash.bashrc.local", "/etc/bashrc")
USER_FILES = (".bash_profile", ".bash_login", ".profile", ".bashrc")

_VALUE = r"""(?:"[^"]*"|'[^']*'|\$\([^)]*\)|`[^`]*`|[^\s;&|"'`])*"""
# Matches a shell assignment. It also consumes comments and quoted strings, so that text inside them is not taken for an assignment.
_TOKEN = re.compile(rf"""(?<!\S)\#.*|"[^"]*"|'[^']*'|(?<![^\s;&|(])(?P<name>[A-Za-z_]\w*)=(?P<value>{_VALUE})""")
_REFERENCE = re.compile(r"\$(?:(\w+)|\{(\w+)\})")


@dataclass(frozen=True)
class Review:
    """The conflicting settings of a profile, and the profile's text without them."""

    settings: list[str]
    text: str


def disable_conflicting_settings(text: str, home: str, conflicts: Callable[[str, str], bool]) -> Review:
    """Evaluate each assignment, and each entry of PATH, with ``conflicts(name, value)``.

    A conflicting variable is renamed instead of deleted, so that the surrounding shell syntax stays valid.
    """
    known = {"HOME": home}
    settings: list[str] = []

    def expand_variables(value: str) -> str:
        plain = re.sub(r"^~(?=/)", lambda _: home, re.sub(r"""["']""", "", value))
        return _REFERENCE.sub(lambda match: known.get(match[1] or match[2], match[0]), plain)

    def rewrite_assignment(match: re.Match[str]) -> str:
        name, value = match["name"], match["value"]
        if name == "PATH":
            entries = [entry for entry in re.split(r"""[:"']""", value) if entry and conflicts(name, expand_variables(entry))]
            for entry in entries:
                settings.append(f"PATH entry {expand_variables(entry)}")
                escaped = re.escape(entry)
                value = re.sub(rf"""(?<![^:"']){escaped}:|:{escaped}(?![^:"'])""", "", value)
            return f"PATH={value}"
        if not name:
            return match[0]
        expanded = expand_variables(value)
        if conflicts(name, expanded):
            settings.append(f"{name}={expanded}")
            known[name] = expanded
            return f"REPLACED_{name}={value}"
        known[name] = expanded
        return match[0]

    rewritten = "".join(_TOKEN.sub(rewrite_assignment, line) for line in text.splitlines(keepends=True))
    return Review(settings, rewritten)
