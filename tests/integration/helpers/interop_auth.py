"""Runs the interoperability tests with Spark's authentication if SPARKD_TEST_AUTH=1: `SPARKD_TEST_AUTH=1 make interop`."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from sparkd import up
from sparkd.rpc.spark.auth_settings import auth_properties
from sparkd.settings import SparkAuth

ENABLED = os.environ.get("SPARKD_TEST_AUTH") == "1"
SECRET = "only-for-tests-4f7c1d0b9a52e836"
#: The first release of each minor version whose AES-GCM works (SPARK-56227). Spark 3.4 has none, and all releases from 4.2 on work.
GCM_SINCE = {(3, 5): 9, (4, 0): 4, (4, 1): 3}


def has_gcm(home: Path) -> bool:
    """Return whether AES-GCM works in a Spark installation."""
    (jar,) = home.glob("jars/spark-core_*.jar")
    major, minor, patch = map(int, jar.stem.split("-")[2].split("."))
    return (major, minor) >= (4, 2) or patch >= GCM_SINCE.get((major, minor), patch + 1)


def properties(*homes: Path) -> dict[str, str]:
    """Return the authentication settings that all of these Spark installations support, or {} if authentication is off."""
    return auth_properties(SparkAuth(SECRET, "gcm" if all(map(has_gcm, homes)) else "ctr")) if ENABLED else {}


def defaults(*homes: Path) -> str:
    """Return the same settings as lines for spark-defaults.conf."""
    return "".join(f"{key} {value}\n" for key, value in properties(*homes).items())


class LocalCluster(up.LocalCluster):
    """A local cluster that uses the authentication settings for its Spark installations."""

    def __init__(self, directory: Path, shape: up.Shape | None = None, *, environ: Mapping[str, str], **parts: Any) -> None:
        shape = shape or up.Shape(**parts)
        homes = [environ["SPARK_HOME"], *shape.properties.get("spark.sparkd.worker.sparkHomes", "").split(",")]
        auth = properties(*(Path(home) for home in homes if home))
        super().__init__(directory, replace(shape, properties={**auth, **shape.properties}), environ=environ)
