"""`sparkd token`: create a bearer token for the REST API and the web UI."""

from __future__ import annotations

import os
import secrets
import time
from pathlib import Path

from ..config.files import FileProblem, read_secret
from ..config.security_keys import SEPARATE_USERS, USERS_FILE
from ..config.users import UsersFile
from ..config.values import parse_token_key
from ..core.ownership import User
from ..core.user_tokens import KID_PREFIX, derive_user_signing_key
from ..http.security.auth import METRICS_SCOPE, NAME_LIMIT, Role, sign
from .common import UsageError, create_command_parser, parse_duration_s, print_stderr

KEY_SETTING = "spark.sparkd.rest.keyFile"
EPILOG = """example, as root on a master:
  (umask 077; sparkd token --subject airflow --role operator --lifetime 365d > airflow.token)

`sparkd revoke` revokes one token. Rotating the signing key revokes all tokens."""


def run(argv: list[str]) -> int:
    """Print a signed token."""
    options = create_command_parser("token", "Create a bearer token for the REST API and the web UI.", EPILOG)
    options.add_argument("--subject", required=True, metavar="NAME", help="name of the user or program that will use the token")
    options.add_argument(
        "--role",
        choices=list(map(str, Role)),
        help="a viewer reads; an operator also submits and kills (default: viewer; with separate users, a listed user's own role)",
    )
    options.add_argument("--scope", choices=[METRICS_SCOPE], help="restrict a viewer to the metrics, for Prometheus")
    options.add_argument(
        "--lifetime", type=parse_duration_s, default="90d", metavar="TIME", help="validity period, or 0 for no limit (default: 90d)"
    )
    options.add_argument(
        "--key-file", default="", metavar="FILE", help=f"file with the signing key (default: {KEY_SETTING}, or SPARKD_TOKEN_FILE)"
    )
    args = options.parse_args(argv)
    if not 0 < len(args.subject) <= NAME_LIMIT or not args.subject.isprintable():
        raise UsageError(f"--subject {args.subject!r}: expected a name of at most {NAME_LIMIT} printable characters")
    user = _find_listed_user(args.subject)
    role = args.role or (user.role if user and not args.scope else Role.VIEWER)
    if user is None and role == Role.SUBMITTER:
        raise UsageError(f"--role submitter: {args.subject} is not a user; set spark_separate_users and add it to spark_web_users")
    if user is not None and role != user.role and (role, user.role) != (Role.VIEWER, Role.OPERATOR):
        raise UsageError(f"--role {role}: {user.name} has the role {user.role}; omit --role and --scope, or use another subject")
    if args.scope and role != Role.VIEWER:
        raise UsageError(f"--scope {args.scope} needs --role viewer")
    issued, token_id = round(time.time(), 3), secrets.token_hex(12)
    expiry = {"exp": int(issued) + max(1, int(args.lifetime))} if args.lifetime else {}
    scope = {"scope": args.scope} if args.scope else {}
    claims, key = {"sub": args.subject, "role": role, "jti": token_id, "iat": issued, **scope, **expiry}, _read_signing_key(args.key_file)
    print(sign(claims, derive_user_signing_key(key, user), KID_PREFIX + user.name) if user else sign(claims, key))
    print_stderr(f"To revoke this token, run: sparkd revoke --id {token_id}")
    return 0


def _find_listed_user(name: str) -> User | None:
    """Return the user of this name if the master has separate users. Raises UsageError."""
    if not _read_master_setting(SEPARATE_USERS):
        return None
    if not os.access(path := _read_master_setting(USERS_FILE), os.R_OK):
        raise UsageError(f"cannot read {path}; run this command as root on a master")
    listed = UsersFile(Path(path)).current_users()
    return listed.users.get(listed.canonical_user_name(name))


def _read_master_setting(key: str) -> str:
    """Return a value of the master's configuration, or "" if it is not set or the configuration cannot be read."""
    from ..config.loader import ConfigError, read_daemon_config

    try:
        return str(read_daemon_config("master", [], os.environ).parsed_value(key) or "")
    except ConfigError:
        return ""


def _read_signing_key(key_file: str) -> bytes:
    """Read the signing key. Raises UsageError."""
    advice = "run this command as root on a master, or pass the signing key with --key-file"
    path = key_file or _read_master_setting(KEY_SETTING) or os.environ.get("SPARKD_TOKEN_FILE", "")
    if not path:
        raise UsageError(f"no signing key is configured; {advice}")
    try:
        return parse_token_key("".join(read_secret(Path(path)).decode("ascii", "replace").split()))
    except FileProblem as error:
        raise UsageError(f"{error}; {advice}") from None
    except ValueError:
        raise UsageError(f"{path} does not contain a signing key; {advice}") from None
