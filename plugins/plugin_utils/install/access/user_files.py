"""Compute the arguments of the spark_users module: a host's job accounts and their private files. No I/O."""

import json
from collections.abc import Mapping
from typing import Any

from ....module_utils.install.settings.java_text import escape_property_value, format_property_argument_file
from ....module_utils.sparkd.config import users as users_file
from ....module_utils.sparkd.core.ownership import CONNECT, SHARED_USER
from . import revoked_access, web_logins
from .user_registry import Registry

type Variables = Mapping[str, Any]
_DAEMONS = ("spark_user", "spark_group", "spark_master_user", "zookeeper_user")


def module_arguments_without_users(variables: Variables) -> dict[str, Any]:
    """Return the arguments for a host without users."""
    return {"directory": variables["cluster_users_dir"], "group": variables["spark_jobs_group"], "spark_user": variables["spark_user"]}


def module_arguments_with_users(variables: Variables, defaults: str = "", connect: str = "") -> dict[str, Any]:
    """Return the arguments for a host with separate users, given the texts of its spark-defaults.conf and of connect.env."""
    chosen = variables["__sparkd_secrets"]
    registry = Registry.parse(chosen["registry"])
    numbers, first = registry.current_user_numbers(), registry.first_uid
    revoked = revoked_access.parse_revocations(chosen.get("revocations", ""))
    accounts, private = [], {}
    for user in users_file.parse_users_file(chosen["users"]).users.values():
        if user.secret:
            uid = first + numbers[user.name] if user.account == web_logins.generated_account_name(user.name) else 0
            readers = variables["spark_submit_group"] if user.name == SHARED_USER else ""
            accounts.append({"user": user.name, "name": user.account, "uid": uid, "readers": readers})
            private[user.account] = {
                "spark-defaults.conf": f"spark.authenticate.secret {escape_property_value(user.secret)}\n",
                "secret.opts": format_property_argument_file({"spark.authenticate.secret": user.secret}),
                "token": f"{web_logins.sign_user_token(chosen['rest'], user, revoked)}\n",
                "connect.env": connect if CONNECT in user.grants else "",
            }
    return module_arguments_without_users(variables) | {
        "accounts": accounts,
        "retired": [first + number for number in sorted(registry.retired)],
        "required": variables["cluster_is_worker"],
        "daemons": [*(variables[name] for name in _DAEMONS), web_logins.SHUFFLE_ACCOUNT],
        "submit_group": variables["spark_submit_group"],
        # The text is sent once, because a copy for each of 1,000 users would be megabytes. Ansible would mask each value of a mapping.
        "content": json.dumps({"defaults": defaults, "files": private}),
    }
