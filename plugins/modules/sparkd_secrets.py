#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Read sparkd's secrets from a host."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.untrusted_files import (
    UntrustedError,
    has_trusted_owner,
    open_file,
    read_bytes,
)

DOCUMENTATION = r"""
module: sparkd_secrets
short_description: Read sparkd's secrets from a host
description:
  - Returns the content of the secret files in a directory. Missing files are omitted.
  - Reads only regular files that root owns, in a directory that root owns.
  - Call it with C(no_log=true).
options:
  directory:
    description:
      - The directory of the secrets.
      - C(admin), C(users) and C(registry) are not read from it if I(preferred) is set, or if root does not own its parent.
    type: path
    required: true
  preferred:
    description: A directory that is read instead of I(directory) if it contains C(cluster.secret).
    type: path
  names:
    description: The secrets to read from I(directory). The default is all secrets.
    type: list
    elements: str
  revocations:
    description: A master's file of revocations, which is returned as C(revocations) if the host has secrets.
    type: path
  skip_untrusted:
    description: List the paths that root does not own in C(untrusted), instead of failing.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Read the secrets
  sparkd_secrets:
    directory: /var/lib/spark/secrets
  register: __have
  no_log: true
"""

RETURN = r"""
secrets:
  description: The secrets that exist, by name, such as C(cluster), C(rest), C(zookeeper), C(spark), C(users) and C(registry).
  returned: success
  type: dict
preferred:
  description: Whether the secrets are from the preferred directory.
  returned: success
  type: bool
untrusted:
  description: The paths that were skipped, because another user could have created them.
  returned: success
  type: list
  elements: str
"""

FILES = {
    "cluster": "cluster.secret",
    "cluster_accepted": "accepted-cluster.secret",
    "rest": "rest.key",
    "rest_keys": "rest.keys",
    "revoked": "rest.revoked",
    "zookeeper": "zookeeper.secret",
    "previous_zookeeper": "previous-zookeeper.secret",
    "spark": "spark.secret",
    "admin": "admin.password",
    "users": "users",
    "registry": "user-registry.json",
    "history": "history.json",
    "versions": "versions.json",
}
#: The maximum length of a secret and of the users file, in bytes.
LIMIT, USERS_LIMIT = 4096, 1 << 20
LIMITS = {"cluster_accepted": USERS_LIMIT, "users": USERS_LIMIT, "registry": USERS_LIMIT, "history": USERS_LIMIT, "revoked": 64 << 20}
#: The files that may contain characters outside ASCII.
UNICODE = ("spark", "admin", "users")
#: The secrets that site.yml never writes below a directory of spark_user.
LOGINS = ("admin", "users", "registry")


def read_root_owned_file(path: Path, limit: int) -> bytes:
    """Return the start of a file that root owns, in a directory that root owns. Raises OSError."""
    with open_file(path, root_only=True) as file:
        return bytes(file.read(limit))


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "directory": {"type": "path", "required": True},
            "preferred": {"type": "path"},
            "names": {"type": "list", "elements": "str"},
            "revocations": {"type": "path"},
            "skip_untrusted": {"type": "bool", "default": False},
        },
        supports_check_mode=True,
    )
    preferred = bool(module.params["preferred"]) and Path(module.params["preferred"], FILES["cluster"]).exists()
    directory = Path(module.params["preferred" if preferred else "directory"])
    names = list(FILES if preferred else module.params["names"] or FILES)
    if not preferred and (module.params["preferred"] or not (directory.parent.exists() and has_trusted_owner(directory.parent.stat()))):
        names = [name for name in names if name not in LOGINS]
    found, untrusted = {}, set()
    for name in names:
        path = directory / FILES[name]
        try:
            value = read_root_owned_file(path, LIMITS.get(name, LIMIT)).decode("utf-8" if name in UNICODE else "ascii").strip()
        except FileNotFoundError:
            continue
        except UntrustedError as error:
            if not module.params["skip_untrusted"]:
                module.fail_json(
                    msg=f"{error.filename} is a symlink or does not belong to root, so it is not read as a secret. Run site.yml."
                )
            untrusted.add(error.filename)
            continue
        except (OSError, UnicodeDecodeError) as error:
            module.fail_json(msg=f"{path} cannot be read as a secret: {error}; delete the file to generate a new secret")
        if value:
            found[name] = value
    if found and module.params["revocations"]:
        with suppress(OSError):  # A master has no such file until the first revocation.
            found["revocations"] = read_bytes(Path(module.params["revocations"]), LIMITS["revoked"]).decode("ascii", "replace")
    module.exit_json(changed=False, secrets=found, preferred=preferred, untrusted=sorted(untrusted))


if __name__ == "__main__":
    main()
