"""Applies the options --python and --spark-version of `sparkd submit`."""

from __future__ import annotations

from collections.abc import Mapping

from ...client.job_versions import JobVersions, find_interpreter
from ...client.submit_defaults import Properties
from ...client.uploads import Uploads, query_cluster
from ..common import UsageError, create_client, report
from .options import SubmitOptions


def request_versions(
    options: SubmitOptions, properties: Properties, environment: Mapping[str, str], uploads: Uploads | None
) -> JobVersions:
    """Return the job's versions, for which `uploads` then builds the packages. Raises UsageError, ClientError."""
    setting, interpreter = find_interpreter(properties.values, environment)
    if options.python and setting:
        source = properties.sources.get(setting, "--env")
        raise UsageError(f"--python {options.python} conflicts with {setting}={interpreter} (from {source}); remove one of them")
    if uploads is None:
        versions = JobVersions(lambda: query_cluster(create_client(options.connection)), lambda text: report(f"sparkd submit: {text}"))
    else:
        versions = uploads.versions
    versions.request(python=options.python, spark=options.spark_version, interpreter=interpreter)
    return versions
