"""Describe the submitter of a driver for display."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .values import DriverDescription

#: The subject of tokens that a client signs with the cluster's key. All holders of the key share it, so it identifies no user.
SHARED_SUBJECT = "sparkd"
#: The subject of the token that all members of the group spark-submit share on the hosts of a secure cluster.
HOSTS_SUBJECT = "submitters"
#: Maximum characters of a name.
NAME_LENGTH = 64


def user_name_from_environment(environment: Mapping[str, str]) -> str:
    """Return the user name in the environment that spark-submit sends, or ""."""
    return next(filter(None, map(environment.get, ("SPARK_USER", "USER", "LOGNAME"))), "")


def describe_submitter(authenticated: str, claimed: str, address: str) -> str:
    """Return the authenticated name, or else the client's claim marked as unverified, or else the client's address."""
    if authenticated and authenticated != SHARED_SUBJECT and not (authenticated == HOSTS_SUBJECT and claimed):
        return _to_printable_name(authenticated)
    return f"{_to_printable_name(claimed)} (unverified, from {address or 'an unknown address'})" if claimed else address


def parse_submitter_name(submitted_by: str) -> str:
    """Return the name or address in a result of `describe_submitter`, without the note that it is unverified."""
    return submitted_by.partition(" (unverified, ")[0]


def user_of_driver(description: DriverDescription) -> str:
    """Return the user to whom a driver counts: its owner, or without separate users its submitter."""
    return description.owner or parse_submitter_name(description.submitted_by)


def _to_printable_name(name: str) -> str:
    shown = "".join(letter if letter.isprintable() else "?" for letter in name[:NAME_LENGTH])
    return shown if len(name) <= NAME_LENGTH else f"{shown}..."
