"""Finds the packages and jars of a submission whose names show another Scala version than that of the job's Spark."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING

from ...shared.secret_keys import strip_url_secrets
from ...shared.versions import SCALA_SUFFIX, scala_version_for_spark

if TYPE_CHECKING:
    from ...client.projects.versions import Offer

#: sbt writes a jar into a directory such as target/scala-2.13, and the name of an assembly has no suffix.
_SBT_DIRECTORY = re.compile(r"/scala-(2\.1\d)/[^/]+$")


def describe_mismatches(lists: Iterable[str], read_offer: Callable[[], Offer]) -> Iterator[str]:
    """Yield a warning for each mismatch in comma-separated lists of coordinates, paths and URLs. Raises ClientError.

    A mismatch is not an error, because some libraries work with both versions. The cluster is queried only if a name has a version.
    """
    for entry in dict.fromkeys(map(str.strip, ",".join(lists).split(","))):
        path = strip_url_secrets(entry) if "://" in entry else entry
        name = path.rpartition("/")[2]
        match = re.search(SCALA_SUFFIX, name) or _SBT_DIRECTORY.search(path)
        if match:
            yield from _describe_version_mismatch(name, match[1], read_offer())


def _describe_version_mismatch(name: str, scala: str, offer: Offer) -> Iterator[str]:
    for spark in offer.job_spark_versions:
        needed = scala_version_for_spark(spark)
        if needed in ("", scala):
            continue
        remedy = f"Use a build for Scala {needed} and Spark {spark}, or omit it if a connector of the cluster provides it."
        fitting = [version for version in offer.usable_spark_versions() if scala_version_for_spark(version) == scala]
        if fitting:
            remedy += f" To keep this build, pass --spark-version {fitting[-1]}."
        yield f"{name} is built for Scala {scala}, but the job's Spark {spark} has Scala {needed}, so the job will probably fail. {remedy}"
