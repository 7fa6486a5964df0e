"""Compute the masters' users file and the tokens of a secure cluster. No I/O."""

import base64
import hashlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from ....module_utils.option_values import as_int, as_list
from ....module_utils.sparkd.config import users as user_lines
from ....module_utils.sparkd.core import ownership, revocations, user_tokens
from ....module_utils.sparkd.core.ownership import CONNECT_USER, PLAYBOOK_USER, SHARED_USER, Role, User
from ....module_utils.sparkd.util import jws

try:
    import bcrypt
except ImportError:
    HAS_BCRYPT = False
else:
    HAS_BCRYPT = True

type Revoked = Mapping[str, revocations.Revocation]
ROLES = ("viewer", "operator")
#: The shuffle service's account, which can read the secret of every running application.
SHUFFLE_ACCOUNT = "spark-shuffle"
FIELDS = ("role", "password", "password_hash", "account", "queues", "grants", "manages", "generation")
#: The built-in users of a cluster with separate users, and the fields that the inventory may set for each.
BUILT_IN = {SHARED_USER: ("queues", "grants"), PLAYBOOK_USER: ("generation",), CONNECT_USER: ("generation",)}
#: The subjects of the playbooks' own tokens. The masters would reject such a token if a separate user had its name.
TOKEN_SUBJECTS = ("sparkd", "submitters", "spark-ha-probes", "prometheus", "drill")
GRANTS = (ownership.HISTORY, ownership.CONNECT)
#: bcrypt uses only this many bytes of a password.
MAX_PASSWORD_BYTES = 72
NAME = re.compile(r"[\w-][\w.@+'|#-]*")
_ACCOUNT = re.compile(r"\w[\w.@-]*", re.ASCII)
_QUEUE = re.compile(r"[^\s:,]+")
_HASH = re.compile(r"\$2[aby]\$\d\d\$[./A-Za-z0-9]{53}")


@dataclass(frozen=True, slots=True)
class Login:
    """An entry of spark_web_users. `account` names an existing account, and is empty if site.yml creates the account."""

    name: str
    role: str
    password: str = field(default="", repr=False)
    password_hash: str = field(default="", repr=False)
    account: str = ""
    queues: tuple[str, ...] = ()
    grants: tuple[str, ...] = ()
    generation: int = 0
    manages: tuple[str, ...] = ()

    @property
    def can_submit_jobs(self) -> bool:
        """Whether the user has a secret and an account on a cluster with separate users."""
        return ownership.may_submit(User(self.name, Role(self.role)))


def generated_account_name(name: str) -> str:
    """Return the name of the account that site.yml creates for a user."""
    if name in (PLAYBOOK_USER, CONNECT_USER):
        return name
    if re.fullmatch(r"[a-z0-9_-]{1,26}", name):
        return f"spark-{name}"
    # An account name has at most 32 characters. The digest distinguishes names that differ only in the omitted characters.
    return f"spark-{re.sub(r'[^a-z0-9_]+', '-', name.lower().partition('@')[0])[:17]}-{hashlib.sha256(name.encode()).hexdigest()[:8]}"


def parse_logins(users: Mapping[Any, Any], separate: bool = False) -> list[Login]:
    """Return the entries of spark_web_users. Raises ValueError, whose message contains no password."""
    return [_parse_login(str(name), entry, separate) for name, entry in users.items()]


def add_built_in_users(listed: Sequence[Login], shared: bool, connect: bool) -> list[Login]:
    """Return the built-in users of a cluster with separate users, followed by the listed users."""
    given, anywhere = {login.name: login for login in listed}, (ownership.ANY_QUEUE,)
    playbooks, legacy, servers = (given.pop(name, Login(name, "")) for name in (PLAYBOOK_USER, SHARED_USER, CONNECT_USER))
    return [
        replace(playbooks, role=Role.OPERATOR),
        *([replace(legacy, role=Role.SUBMITTER, queues=legacy.queues or anywhere)] if shared else []),
        *([replace(servers, role=Role.SUBMITTER, queues=anywhere, grants=(ownership.CONNECT,))] if connect else []),
        *(replace(one, grants=GRANTS) if connect and one.role == Role.OPERATOR else one for one in given.values()),
    ]


def _parse_login(name: str, entry: Any, separate: bool) -> Login:
    where = f"spark_web_users, {name}"
    if not NAME.fullmatch(name):
        raise ValueError(f"{where} is not a valid name. Use letters, digits and the characters _.@+-'|#")
    if not isinstance(entry, Mapping) or set(entry) - set(FIELDS):
        raise ValueError(f"{where} must be a mapping with some of the keys {', '.join(FIELDS)}. Example: {{password: ..., role: viewer}}")
    if separate and set(entry) - set(allowed := BUILT_IN.get(name, FIELDS)):
        raise ValueError(f"{where} is the name of a built-in user. Choose another name, or set only {' and '.join(allowed)}.")
    password, hashed = ("" if entry.get(key) is None else str(entry[key]) for key in ("password", "password_hash"))
    login = Login(name, str(entry.get("role") or "viewer"), password, hashed.strip())
    if login.role == Role.SUBMITTER and not separate:
        raise ValueError(f"{where}: the role submitter needs separate users. Set spark_separate_users: true, or choose another role.")
    if entry.get("manages") and not separate:
        raise ValueError(f"{where}: manages needs separate users. Set spark_separate_users: true, or remove manages.")
    if login.role not in tuple(Role):
        raise ValueError(f"{where}: role is {login.role!r}. Set it to viewer{', submitter' if separate else ''} or operator.")
    if login.password and login.password_hash:
        raise ValueError(f"{where} has both password and password_hash. Keep exactly one of them.")
    if login.password_hash and not _HASH.fullmatch(login.password_hash):
        raise ValueError(f"{where}: password_hash is not a bcrypt hash. Use the part after the colon from: htpasswd -nB -C 12 {name}")
    if len(login.password.encode()) > MAX_PASSWORD_BYTES:
        raise ValueError(f"{where}: the password is longer than bcrypt's limit of {MAX_PASSWORD_BYTES} bytes. Shorten it.")
    if login.password and not HAS_BCRYPT:
        raise ValueError(f"The password of {name} cannot be hashed, because Ansible's Python lacks bcrypt. Run: pip install bcrypt")
    return _add_separate_user_fields(login, entry, where) if separate else login


def _add_separate_user_fields(login: Login, entry: Mapping[str, Any], where: str) -> Login:
    """Add the fields that only a cluster with separate users reads. Raises ValueError."""
    if login.name in TOKEN_SUBJECTS:
        raise ValueError(f"{where} is a name that the cluster's own tokens use. Choose another name.")
    given = [key for key in ("account", "queues", "grants", "manages", "generation") if entry.get(key)]
    if given and not login.can_submit_jobs and login.name not in BUILT_IN:
        raise ValueError(f"{where} is a viewer and runs no work, so {given[0]} has no effect. Remove it, or set role: submitter.")
    account, generation = str(entry.get("account") or ""), as_int(entry.get("generation") or 0)
    if login.can_submit_jobs and (account or generated_account_name(login.name)) == SHUFFLE_ACCOUNT:
        raise ValueError(f"{where}: the account {SHUFFLE_ACCOUNT} belongs to the shuffle service. Choose another name or account.")
    if account and (not _ACCOUNT.fullmatch(account) or account.isdecimal()):
        raise ValueError(f"{where}: account is {account!r}. Set it to the name of an existing Unix account, or remove it.")
    if generation is None or generation < 0:
        raise ValueError(f"{where}: generation is {entry['generation']!r}. Set it to a whole number, such as 1.")
    queues, grants, manages = (_parse_name_list(entry.get(key)) for key in ("queues", "grants", "manages"))
    if not all(map(_QUEUE.fullmatch, queues)):
        raise ValueError(f"{where}: queues is {entry['queues']!r}. Set it to a list of queue names, or to ['*'] for all queues.")
    if set(grants) - set(GRANTS):
        raise ValueError(f"{where}: grants is {entry['grants']!r}. List only {' and '.join(GRANTS)}.")
    if not all(map(NAME.fullmatch, manages)):
        raise ValueError(f"{where}: manages is {entry['manages']!r}. Set it to a list of user names, such as [ci].")
    if login.name in manages:
        raise ValueError(f"{where}: manages has the user's own name. Remove {login.name} from that list.")
    return replace(login, account=account, queues=queues, grants=grants, generation=generation, manages=manages)


def _parse_name_list(value: object) -> tuple[str, ...]:
    """Return the items of a list as text. A value that is not a list results in one empty name, which is never valid."""
    return tuple(map(str, as_list(value) or [""])) if value else ()


def format_users_file(wanted: Sequence[Login], current: str, secrets: Mapping[str, str] | None = None) -> str:
    """Return the text of the users file. `secrets` has each user's secret, or a viewer's salt, on a cluster with separate users.

    A hash in the `current` text is kept if it still matches, because each new hash has a new salt.
    """
    hashes = {name: user.password_hash for name, user in user_lines.parse_users_file(current).users.items()}

    def format_user_line(login: Login) -> str:
        hashed = _reuse_or_create_hash(login.password, hashes.get(login.name, "")) if login.password else login.password_hash
        account, secret = login.account or generated_account_name(login.name), (secrets or {}).get(login.name, "")
        user = User(login.name, Role(login.role), hashed, account, secret, login.queues, login.grants, manages=login.manages)
        return str(user_lines.format_user_line(user if login.can_submit_jobs else replace(user, secret="", salt=secret)))

    return "".join(f"{format_user_line(login)}\n" for login in wanted)


def mark_removed_users(text: str, former: set[str]) -> str:
    """Return the text of a users file in which each of the `former` names that it lacks is marked as removed."""
    listed = user_lines.parse_users_file(text)
    names = former - {*listed.users, *listed.removed, *BUILT_IN, *TOKEN_SUBJECTS}
    # A new spelling of an address is the same person. Two spellings that were both listed are two people.
    names -= {name for name in names if set(listed.find_case_variants(name)) - former}
    return text + "".join(f"{name}{user_lines.REMOVED}\n" for name in sorted(names))


def _reuse_or_create_hash(password: str, current: str) -> str:
    if _HASH.fullmatch(current) and bcrypt.checkpw(password.encode(), current.encode()):
        return current
    return bcrypt.hashpw(password.encode(), bcrypt.gensalt()).decode()


def sign_cluster_token(key: str, name: str, role: str, revoked: Revoked | None = None) -> str:
    """Return a JWS (HS256) that is valid as long as the Base64URL `key` is. Every run returns the same token, until it is `revoked`."""
    return _sign_unrevoked_token(key, {"sub": name, "role": role}, None, revoked or {})


def sign_user_token(key: str, user: User, revoked: Revoked | None = None) -> str:
    """Return a listed user's token for the cluster's hosts. It is valid as long as the Base64URL `key` and the user's secret are."""
    return _sign_unrevoked_token(key, {"sub": user.name, "role": str(user.role)}, user, revoked or {})


def _sign_unrevoked_token(key: str, claims: dict[str, Any], user: User | None, revoked: Revoked) -> str:
    """Return the first token of a fixed sequence that is not revoked. The first token has no issue time, and the others 1 ms more each."""
    cluster_key, name = base64.urlsafe_b64decode(key + "=="), claims["sub"]
    own_key, kid = (user_tokens.derive_user_signing_key(cluster_key, user), user_tokens.KID_PREFIX + name) if user else (cluster_key, "")
    issued_ms = max((one.at_ms for one in revocations.find_subject_revocations(revoked, name)), default=0)
    key_id = revocations.fingerprint(cluster_key)
    while True:
        signed = str(jws.sign(claims, own_key, kid))
        token_id = revocations.fingerprint(jws.compute_signature(signed.rpartition(".")[0], own_key))
        credential = revocations.Credential("token", token_id, name, issued_ms if "iat" in claims else None, key_id)
        if not revocations.is_revoked(revoked, credential):
            return signed
        issued_ms += 1
        claims = claims | {"iat": issued_ms / 1000}
