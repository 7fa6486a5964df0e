"""The masters' users file (spark.sparkd.web.usersFile), which is read again whenever it changes.

A line has one of these forms:

    NAME:HASH:ROLE                                  a login; HASH is a bcrypt hash, or empty for a user without a password
    NAME:HASH:ROLE:ACCOUNT:QUEUES:GRANTS:SECRET     a user who can run work; QUEUES and GRANTS are separated by commas
    NAME:HASH:ROLE:SALT                             a viewer on a cluster with separate users
    NAME::removed                                   a removed user, whose work the leader kills

An entry manages=NAME in GRANTS lets the user operate the work of NAME.

A missing line never kills work, because one master's file can be older than another's.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

from ..core.ownership import Role, User, normalize_email_case
from .files import FILE_LIMIT, FileProblem, read_private_bytes

log = logging.getLogger(__name__)

REMOVED = "::removed"
_MANAGES = "manages="
_HASH = r"\$2[aby]\$(?:0[4-9]|[12][0-9]|3[01])\$[./A-Za-z0-9]{53}"
_LINE = re.compile(rf"([^:]+):({_HASH}|):({'|'.join(Role)})(?::([^:]+):([^:]*):([^:]*):(.+)|:([0-9a-f]+))?")


@dataclass(frozen=True)
class UserList:
    """The contents of a users file. `invalid` has the numbers of the lines that were skipped."""

    users: Mapping[str, User] = field(default_factory=dict)
    removed: frozenset[str] = frozenset()
    invalid: tuple[int, ...] = ()

    @cached_property
    def _names_by_folded_case(self) -> dict[str, list[str]]:
        index: dict[str, list[str]] = {}
        for name in (*self.users, *sorted(self.removed)):
            index.setdefault(normalize_email_case(name), []).append(name)
        return index

    def find_case_variants(self, name: str) -> list[str]:
        """Return the listed and removed names that equal `name` if the case of an address is ignored."""
        return self._names_by_folded_case.get(normalize_email_case(name), [])

    def is_ambiguous_name(self, name: str) -> bool:
        """Return whether several listed users have this address, so that only an exact match counts."""
        return sum(one in self.users for one in self.find_case_variants(name)) > 1

    def canonical_user_name(self, name: str) -> str:
        """Return the file's spelling of a name, or else `name`. An exact match comes first, then a removed user, then a sole listed one."""
        found = self.find_case_variants(name)
        return found[-1] if found and name not in found and (len(found) == 1 or found[-1] in self.removed) else name


def parse_users_file(text: str) -> UserList:
    """Parse a users file. Empty lines and # comments are ignored."""
    users, removed, invalid = {}, set(), []
    for number, each in enumerate(map(str.strip, text.splitlines()), 1):
        if not each or each.startswith("#"):
            continue
        if match := _LINE.fullmatch(each):
            name, hashed, role, account, queues, grants, secret, salt = match.groups("")
            services = tuple(grant for grant in _split_comma_list(grants) if not grant.startswith(_MANAGES))
            manages = tuple(grant.removeprefix(_MANAGES) for grant in _split_comma_list(grants) if grant.startswith(_MANAGES))
            users[name] = User(name, Role(role), hashed, account, secret, _split_comma_list(queues), services, salt, manages)
        elif each.endswith(REMOVED) and each.count(":") == 2:
            removed.add(each.removesuffix(REMOVED))
        else:
            invalid.append(number)
    return UserList(users, frozenset(removed - users.keys()), tuple(invalid))


def format_user_line(user: User) -> str:
    """Return a user's line, without the line break."""
    grants = (*user.grants, *(_MANAGES + name for name in user.manages))
    work = (user.account, ",".join(user.queues), ",".join(grants), user.secret) if user.secret else ()
    return ":".join((user.name, user.password_hash, user.role, *(work or filter(None, [user.salt]))))


def _split_comma_list(text: str) -> tuple[str, ...]:
    return tuple(filter(None, text.split(",")))


class UsersFile:
    """A users file. If the file is unreadable, it has no users."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._version: tuple[int, ...] | None = None
        self._list = UserList()

    def current_users(self) -> UserList:
        """Return the file's contents. The result is the same object until the file changes, and a call then costs one stat(2)."""
        try:
            found = self._path.stat()
            version: tuple[int, ...] = (found.st_ino, found.st_size, found.st_mtime_ns, found.st_ctime_ns)
        except OSError:
            version = ()
        if version != self._version:
            self._version = version
            try:
                if len(data := read_private_bytes(self._path)) > FILE_LIMIT:
                    data = data.rpartition(b"\n")[0]  # A truncated line would give its user a short secret.
                    log.error("event=users_file_invalid file=%s why=only the first %d bytes are read", self._path, FILE_LIMIT)
                self._list = parse_users_file(data.decode("utf-8", "replace"))
            except FileProblem as error:
                self._list = UserList()
                log.error("event=users_file_unreadable why=%s", error)
            for number in self._list.invalid:
                log.error("event=users_file_invalid file=%s line=%d why=expected name:bcrypt-hash:role", self._path, number)
        return self._list
