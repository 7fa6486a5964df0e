"""The registry that gives each user a number, and the users file that results from it. No I/O.

A number is never reused. It determines the user's uid and, with the registry's key, the user's secret. A removed user that is added
again gets a new number, so the old credentials stay invalid and the old files stay with the old uid.
"""

import hashlib
import hmac
import json
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from ....module_utils.sparkd.config import users as users_file
from ....module_utils.sparkd.config.files import FILE_LIMIT
from ....module_utils.sparkd.core.ownership import CONNECT_USER, PLAYBOOK_USER, SHARED_USER
from . import web_logins

FIRST_UID = 70000
#: The prefix of a viewer's name in the registry. A viewer has no account, and its number determines only its salt.
VIEWER = "viewer:"


@dataclass(frozen=True)
class Registry:
    """A user's number is an index in `names`, and `retired` has the numbers of removed users.

    `generations` has each pair of a number and a generation above 0 that was deployed. All three only grow.
    """

    key: str = field(repr=False)
    names: tuple[str, ...] = ()
    retired: frozenset[int] = frozenset()
    generations: frozenset[tuple[int, int]] = frozenset()
    first_uid: int = FIRST_UID

    @classmethod
    def parse(cls, text: str) -> Registry:
        """Return the registry in a JSON text. Raises ValueError."""
        try:
            found = json.loads(text)
            generations = frozenset((int(number), int(generation)) for number, generation in found.get("generations", ()))
            names, retired = tuple(map(str, found["names"])), frozenset(map(int, found["retired"]))
            return cls(str(found["key"]), names, retired, generations, int(found.get("first_uid", FIRST_UID)))
        except ValueError, KeyError, TypeError, AttributeError:
            raise ValueError(
                "The user registry (sparkd_user_registry, or user-registry.json in a master's secrets) is damaged. "
                "Copy the file from another master, or delete it and run ansible-playbook site.yml -e @BACKUP."
            ) from None

    def to_json(self) -> str:
        """Return the registry as JSON."""
        return json.dumps(vars(self), default=sorted)

    def current_user_numbers(self) -> dict[str, int]:
        """Return the number of each current user."""
        return {name: number for number, name in enumerate(self.names) if number not in self.retired}

    def with_current_users(self, names: Sequence[str]) -> Registry:
        """Return a registry whose current users are exactly `names`."""
        current = self.current_user_numbers()
        removed = {current[name] for name in current.keys() - set(names)}
        return replace(self, names=(*self.names, *(name for name in names if name not in current)), retired=self.retired | removed)

    def derive_secret(self, *parts: object) -> str:
        """Derive a secret from the key."""
        return hmac.new(self.key.encode(), json.dumps(parts).encode(), "sha256").hexdigest()


def merge_registries(texts: Sequence[str]) -> Registry | None:
    """Return the first registry, with the later changes that the others have. An older backup therefore frees no number."""
    found = [Registry.parse(text) for text in texts if text]
    result = found[0] if found else None
    for other in found:
        if result and all(first == second for first, second in zip(result.names, other.names, strict=False)):
            names = max(result.names, other.names, key=len)
            result = replace(
                result, names=names, retired=result.retired | other.retired, generations=result.generations | other.generations
            )
    return result


def has_separate_users(text: str) -> bool:
    """Return whether a users file belongs to a cluster with separate users."""
    user = users_file.parse_users_file(text).users.get(PLAYBOOK_USER)
    return bool(user and user.secret)


def accepts_shared_secret(text: str) -> bool:
    """Return whether masters with this users file accept the shared Spark secret."""
    return not has_separate_users(text) or SHARED_USER in users_file.parse_users_file(text).users


def _find_users_file_problem(registry: Registry, logins: Sequence[web_logins.Login], text: str) -> str:
    """Return why the users must not be deployed with the users file `text`, or an empty string."""
    numbers, highest = registry.current_user_numbers(), dict(sorted(registry.generations))
    for login in logins:
        if login.generation < (least := highest.get(numbers.get(login.name, -1), 0)):
            return (
                f"spark_web_users, {login.name}: generation is {login.generation}, but it was {least} before. A lower number would make "
                f"replaced credentials valid again. Set it to {least}."
            )
    if (size := len(text.encode())) > FILE_LIMIT:
        return f"spark_web_users needs a users file of {size} bytes, but the masters read only {FILE_LIMIT}. List fewer users or queues."
    return ""


def build_separate_user_secrets(
    chosen: Mapping[str, Any],
    known: Sequence[Mapping[str, str]],
    logins: Sequence[web_logins.Login],
    rotate: bool,
    given: Mapping[str, str],
) -> dict[str, Any]:
    """Return the secrets in `chosen` that change with separate users, and a `problem` for the caller to report.

    `known` has each host's secrets, in order of precedence. `rotate` replaces the registry's key. `given` has the inventory's values.
    """

    def deployed_secret(name: str) -> str:
        return next((host[name] for host in known if host.get(name)), "")

    new_key = secrets.token_urlsafe(32)
    registry = merge_registries([chosen["registry"]]) or Registry(new_key, first_uid=int(given.get("first_uid", FIRST_UID)))
    names = [*(one.name for one in logins if one.can_submit_jobs), *(VIEWER + one.name for one in logins if not one.can_submit_jobs)]
    registry = replace(registry, key=new_key if rotate else registry.key).with_current_users(names)
    numbers = registry.current_user_numbers()
    raised = {(numbers[one.name], one.generation) for one in logins if one.generation}
    registry = replace(registry, generations=registry.generations | raised)
    own = {one.name: registry.derive_secret(one.name, numbers[one.name], one.generation) for one in logins if one.can_submit_jobs}
    own |= {one.name: registry.derive_secret(VIEWER, numbers[VIEWER + one.name])[:16] for one in logins if not one.can_submit_jobs}
    own |= {SHARED_USER: chosen["spark"]} if SHARED_USER in own else {}
    removed = sorted({name.removeprefix(VIEWER) for name in registry.names} - {one.name for one in logins})
    text = web_logins.format_users_file(logins, deployed_secret("users"), own) + "".join(
        f"{name}{users_file.REMOVED}\n" for name in removed
    )
    result = {
        "registry": registry.to_json(),
        "users": text,
        "problem": _find_users_file_problem(registry, logins, text),
        "connect": own.get(CONNECT_USER, ""),
        "daemons": registry.derive_secret("daemons"),
    }
    # Until this run, submitted code could read the cluster secret and operator.token, which the REST key signs.
    if deployed_secret("rest") and not has_separate_users(deployed_secret("users")):
        exposed = {name: hashlib.sha256(deployed_secret(name).encode()).hexdigest() for name in ("cluster", "rest")}
        result |= {name: str(given.get(name) or secrets.token_urlsafe(32)) for name in exposed}
        result |= {"shared_secrets": json.dumps(exposed), "rest_keys": f"{result['rest']}\n"}
    return result
