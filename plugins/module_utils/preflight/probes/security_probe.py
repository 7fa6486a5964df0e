"""Read the security settings that are deployed on a host. The result contains no secret."""

from __future__ import annotations

import contextlib
import grp
import hashlib
import json
import pwd
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, cast

from ... import untrusted_files
from ...install.access.secret_versions import VERSIONS_FILE
from ...status.security_probe import SWITCH_MARKER, read_certificate_expiries
from ..schema.facts import InstalledCertificate, SecurityFacts
from ..schema.request import SecurityRequest

MARKER = SWITCH_MARKER
#: Only the hosts of a secure cluster have this file.
WEB_CA = "/etc/spark-ha/access/web-ca.pem"
#: The role zookeeper writes this setting only for zookeeper_tls. Users may configure TLS with their own files in zookeeper_properties.
ZOOKEEPER_TLS = "ssl.keyStore.location=/etc/spark-ha/tls/"
UNIT_DIRECTORY = "/etc/systemd/system"
#: These files are equal on all masters, unless a master has missed a change.
CA_FILES = (WEB_CA, "/etc/spark-ha/access/zookeeper-ca.pem")
SECRET_FILES = ("cluster.secret", "rest.key", "zookeeper.secret", "spark.secret", "admin.password")


def secret_fingerprint(secret: str) -> str:
    """Return a digest with which two secrets can be compared, or an empty string if there is no secret."""
    return hashlib.sha256(f"spark-ha switch {secret}".encode()).hexdigest() if secret else ""


def probe_security_settings(request: SecurityRequest, root: Path = Path("/")) -> SecurityFacts:
    """Return the deployed settings. ``request`` names the files ``defaults_file``, ``zoo_cfg`` and ``place_files``.

    ``zookeeper_tls`` is None on a host without a ZooKeeper server. ``secret``, ``cipher`` and ``store`` are empty if they are unknown.
    """
    if not request:
        return {}

    def read_host_file(path: str) -> str:
        return str(untrusted_files.read_text_or_empty(root / path.lstrip("/")))

    def host_file_exists(path: str) -> bool:
        return (root / path.lstrip("/")).exists()

    defaults, zoo_cfg = read_host_file(request["defaults_file"]), read_host_file(request["zoo_cfg"])
    conf_dir = Path(request["defaults_file"]).parent
    services = [name for name in ("master", "worker") if host_file_exists(f"{UNIT_DIRECTORY}/spark-{name}.service")]
    master_files = [*CA_FILES, *(f"{request['secrets_dir']}/{name}" for name in SECRET_FILES)]
    return {
        "services": services,
        "secure": host_file_exists(WEB_CA),
        "users": "spark.sparkd.separateUsers=true" in read_host_file(f"{conf_dir}/spark-env.sh"),
        "certificates": cast(list[InstalledCertificate], read_certificate_expiries(root)),
        "user_files": host_file_exists(f"{conf_dir}/users"),
        "unfinished": host_file_exists(MARKER),
        "separating": "separate users" in read_host_file(MARKER),
        "secret": secret_fingerprint(_parse_spark_property(defaults, "spark.authenticate.secret")),
        "cipher": _parse_spark_property(defaults, "spark.network.crypto.cipher"),
        "zookeeper_tls": ZOOKEEPER_TLS in zoo_cfg if zoo_cfg else None,
        "accounts": find_accounts_by_name_or_id(request["account"]["name"], request["account"]["id"]) if request["account"] else {},
        "store": next(filter(None, (_parse_state_store_location(read_host_file(path)) for path in request["place_files"])), ""),
        "master_secrets": secret_fingerprint("".join(map(read_host_file, master_files))) if "master" in services else "",
        "secret_versions": secret_fingerprint(read_host_file(f"{request['state_dir']}/{VERSIONS_FILE}")),
    }


def find_accounts_by_name_or_id(name: str, number: int) -> dict[str, dict[str, int]]:
    """Return the ids of the users and the groups that have this name or this id."""
    found: dict[str, dict[str, int]] = {"user": {}, "group": {}}
    lookups: list[tuple[str, Callable[[Any], Any], object]] = [
        ("user", pwd.getpwnam, name),
        ("user", pwd.getpwuid, number),
        ("group", grp.getgrnam, name),
        ("group", grp.getgrgid, number),
    ]
    for kind, lookup, key in lookups:
        with contextlib.suppress(KeyError):
            entry = lookup(key)
            found[kind][entry[0]] = entry[2]
    return found


def _parse_spark_property(text: str, name: str) -> str:
    """Return a value from a spark-defaults.conf that the role spark wrote, without removing escapes."""
    found = re.search(rf"(?m)^{re.escape(name)} (.*)$", text)
    return found[1] if found else ""


def _parse_state_store_location(text: str) -> str:
    """Return the state store location from the content of a place file."""
    try:
        return str(json.loads(text)["identity"])
    except (ValueError, KeyError, TypeError):
        return ""
