"""Remove the secrets from configuration text, for users who may not read the original. No I/O."""

from __future__ import annotations

import hashlib
import html
import re
import shlex
from collections.abc import Mapping, Sequence

from ...sparkd.shared.secret_keys import REDACTION_KEY, build_redaction_pattern
from .secret_keys import Secret, is_common_non_secret_value, is_secret

_XML_PROPERTY = re.compile(r"<property\b[^>]*>.*?</property\s*>", re.DOTALL)
_ASSIGNMENT = re.compile(r"\s*(?:export\s+)?[A-Za-z_]\w*\+?=")
_PROPERTY_LINE = re.compile(r"\s*([\w.-]+)\s*[=:\s]\s*(.*)", re.DOTALL)
#: Matches a line of a properties file together with its continuation lines.
_LOGICAL_LINE = re.compile(r"(?:.*\\\r?\n)*.*\n?")


def secret_fingerprint(text: str, salt: str) -> str:
    """Return a fingerprint of secret text.

    Every user can read the fingerprint, and the text may be a short password. A slow hash (PBKDF2) makes guessing the password expensive.
    """
    return hashlib.pbkdf2_hmac("sha256", text.encode(), f"spark-ha configuration of {salt}".encode(), 100_000).hex()[:16]


def add_redaction_pattern(properties: Mapping[str, str], others: Mapping[str, str] | None = None) -> dict[str, str]:
    """Return an application's properties with the pattern that hides their secrets, and those of `others`, in web UIs and event logs."""
    return {**properties, REDACTION_KEY: build_redaction_pattern({**(others or {}), **properties})}


def parse_secret_xml_properties(text: str) -> dict[str, str]:
    """Return the properties of a secret file in Hadoop's XML format. All values are secrets, except booleans, classes and small numbers."""
    found = dict(map(_parse_xml_property, _XML_PROPERTY.findall(text)))
    return {name: Secret(value) for name, value in found.items() if name and not is_common_non_secret_value(value)}


def redact_shell_lines(lines: Sequence[str]) -> list[str]:
    """Return shell lines in which each secret assignment is replaced by a command that does nothing.

    A secret can be removed safely only from a comment or a one-line assignment. If any other line contains a secret, the result is an
    empty list, because removing that line could change the meaning of the remaining commands.
    """
    kept: list[str] = []
    for line in lines:
        if not is_secret("", line):
            kept.append(line)
        elif (line.lstrip().startswith("#") or _is_assignment_only(line)) and "\n" not in line and not (kept and kept[-1].endswith("\\")):
            kept.append(":")
        else:
            return []
    return kept


def _is_assignment_only(line: str) -> bool:
    try:
        words = shlex.split(line, comments=True)
    except ValueError:
        return False
    return bool(_ASSIGNMENT.match(line)) and all(word == "export" or _ASSIGNMENT.match(word) for word in words) and "$(" not in line


def redact_config_file(name: str, text: str) -> str:
    """Return a configuration file without its secret settings. A file without secrets is returned unchanged.

    Hadoop's XML format and properties files lose only the secret properties. Any other file that contains a secret becomes empty.
    """
    if name.endswith(".xml"):
        text = _XML_PROPERTY.sub(lambda match: "" if is_secret(*_parse_xml_property(match[0])) else match[0], text)
    elif name.endswith(".properties"):
        text = "".join(line for line in _LOGICAL_LINE.findall(text) if not _is_secret_line(line))
    elif any(_is_secret_line(line) for line in text.splitlines()):
        return empty_config_text(name)
    return empty_config_text(name) if any(is_secret("", line) for line in text.splitlines() if "=" in line) else text


def empty_config_text(name: str) -> str:
    """Return the text of a valid configuration file without settings."""
    return "<configuration/>\n" if name.endswith(".xml") else ""


def _parse_xml_property(element: str) -> tuple[str, str]:
    def xml_child_text(tag: str) -> str:
        match = re.search(rf"<{tag}\s*>(.*?)</{tag}\s*>", element, re.DOTALL)
        return html.unescape(match[1]).strip() if match else ""

    return xml_child_text("name"), xml_child_text("value")


def _is_secret_line(line: str) -> bool:
    match = _PROPERTY_LINE.match(line)
    return is_secret("", line) or bool(match and is_secret(match[1], match[2].strip()))
