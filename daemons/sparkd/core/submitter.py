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


def claimed_user(environment: Mapping[str, str]) -> str:
    """Return the user name in the environment that spark-submit sends, or ""."""
    return next(filter(None, map(environment.get, ("SPARK_USER", "USER", "LOGNAME"))), "")


def submitter(authenticated: str, claimed: str, address: str) -> str:
    """Return the authenticated name, or else the client's claim marked as unverified, or else the client's address."""
    if authenticated and authenticated != SHARED_SUBJECT and not (authenticated == HOSTS_SUBJECT and claimed):
        return _printable(authenticated)
    return f"{_printable(claimed)} (unverified, from {address or 'an unknown address'})" if claimed else address


def user_of(submitted_by: str) -> str:
    """Return the name or address in a result of `submitter`, without the note that it is unverified."""
    return submitted_by.partition(" (unverified, ")[0]


def user_of_driver(description: DriverDescription) -> str:
    """Return the user to whom a driver counts: its owner, or without separate users its submitter."""
    return description.owner or user_of(description.submitted_by)


def _printable(name: str) -> str:
    shown = "".join(letter if letter.isprintable() else "?" for letter in name[:NAME_LENGTH])
    return shown if len(name) <= NAME_LENGTH else f"{shown}..."
