"""Applies the options --python and --spark-version of `sparkd submit`."""

from __future__ import annotations

from collections.abc import Mapping

from ...client.job_versions import JobVersions, find_interpreter_setting
from ...client.submit_defaults import Properties
from ...client.uploads import Uploads, query_limits_and_platforms
from ..common import UsageError, create_client, print_stderr_if_open
from .options import SubmitOptions


def create_job_versions(
    options: SubmitOptions, properties: Properties, environment: Mapping[str, str], uploads: Uploads | None
) -> JobVersions:
    """Return the job's versions, for which `uploads` then builds the packages. Raises UsageError, ClientError."""
    setting, interpreter = find_interpreter_setting(properties.values, environment)
    if options.python and setting:
        source = properties.sources.get(setting, "--env")
        raise UsageError(f"--python {options.python} conflicts with {setting}={interpreter} (from {source}); remove one of them")
    if uploads is None:
        versions = JobVersions(
            lambda: query_limits_and_platforms(create_client(options.connection)),
            lambda text: print_stderr_if_open(f"sparkd submit: {text}"),
        )
    else:
        versions = uploads.versions
    versions.request(python=options.python, spark=options.spark_version, interpreter=interpreter)
    return versions
