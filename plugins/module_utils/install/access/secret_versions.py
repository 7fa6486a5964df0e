"""The file in which each host records the versions of the secrets that it last received. See secret_history.py. No I/O."""

from __future__ import annotations

import json

#: The file's path in spark_state_dir. All users can read it, because the status of an open cluster runs without sudo.
VERSIONS_FILE = "secret-versions/versions.json"
#: While a rotation of the cluster secret is unfinished, this key has the version of the new secret.
ROTATING = "rotating"
#: The secrets that have versions, and their names in messages.
TITLES = {
    "cluster": "the cluster secret",
    "rest": "the signing key",
    "zookeeper": "the ZooKeeper secret",
    "spark": "Spark's secret",
    "admin": "the password of admin",
}


def parse_versions(text: str) -> dict[str, int]:
    """Return the version of each secret. A missing or damaged file has no versions."""
    try:
        return {name: int(version) for name, version in json.loads(text).items() if name in TITLES}
    except (ValueError, TypeError, AttributeError):
        return {}


def rotation_target_version(text: str) -> int:
    """Return the version of the new cluster secret if the file records an unfinished rotation, and otherwise 0."""
    try:
        return int(json.loads(text).get(ROTATING, 0))
    except (ValueError, TypeError, AttributeError):
        return 0
