"""Collect the revocations and the former users that the masters have. No I/O."""

import contextlib
import json
from collections.abc import Iterable, Mapping

from ....module_utils.sparkd.config import users as users_file
from ....module_utils.sparkd.core import codec, revocations


def parse_revocations(*texts: str) -> dict[str, revocations.Revocation]:
    """Return the revocations in JSON lists by record id. Expired ones are kept, so that the result does not depend on the time."""
    known: dict[str, revocations.Revocation] = {}
    for text in filter(None, texts):
        with contextlib.suppress(ValueError, TypeError):  # The master that has a damaged file logs the error.
            revocations.merge_revocations(known, [codec.decode(revocations.Revocation, record) for record in json.loads(text)], 0)
    return known


def merge_revocation_lists(*texts: str) -> str:
    """Return the revocations of several JSON lists as one list, or an empty string if there are none."""
    records = [codec.encode(one) for _, one in sorted(parse_revocations(*texts).items())]
    return json.dumps(records) if records else ""


def current_and_former_users(known: Iterable[Mapping[str, str]]) -> set[str]:
    """Return the names that are or were in spark_web_users, given the hosts' secrets."""
    names: set[str] = set()
    for host in known:
        listed = users_file.parse_users_file(host.get("users", ""))
        names |= listed.removed | (listed.users.keys() - ({"admin"} if host.get("admin") else set()))
    return names
