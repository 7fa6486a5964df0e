"""`sparkd submit --dry-run`: show the properties that a submission would get, without building, uploading or submitting anything."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from pathlib import Path

from ...client.rest import Client, ClientError, Refused
from ...client.submit_defaults import ClusterDefaults
from ...client.uploads import Uploads
from ...config.precedence import SUBMISSION_SOURCE, inherit_cluster_defaults
from ...shared.secret_keys import REDACTED, REDACTION_KEY, is_redacted_name, is_secret, matches_redaction_pattern, redact
from ..common import print_json, print_stderr_if_open, replace_control_characters


class SkippedUploads(Uploads):
    """Resolves a job's paths as `Uploads` does, but packs and builds nothing."""

    def __init__(self, client: Client) -> None:
        super().__init__(client, notice=lambda text: print_stderr_if_open(f"sparkd submit: {text}"))

    def working_dir(self, directory: str | Path, outputs: Collection[str] = ()) -> None:  # noqa: ARG002 It is an override.
        """Record the working directory."""
        self._set_working_directory(directory)

    def project(
        self,
        directory: str | Path,
        outputs: Collection[str] = (),  # noqa: ARG002 It is an override.
        *,
        requirements: str | Path = "",
        extras: Collection[str] = (),
        groups: Collection[str] = (),
        program: str = "",
    ) -> str:
        """Select the project's Python. Return a placeholder for its launcher, because the leader rejects an empty resource."""
        from ...client.requirements import create_build_request

        request = create_build_request(self._set_working_directory(directory), requirements, extras, groups, program)
        self.versions.select_project_python(request)
        return "start.py"

    def requirements(self, path: str | Path) -> None:
        """Skip the packages, which do not affect the submitted properties."""


def print_effective_properties(
    kind: str, submitted: Mapping[str, str], sources: Mapping[str, str], cluster: ClusterDefaults, as_json: bool
) -> None:
    """Print each resulting property with its source. Raises ClientError, ConfigError."""
    result = inherit_cluster_defaults(submitted, {}) if kind == "command" else cluster.merge_with_submitted(submitted)
    rows = {}
    for key in sorted(result.values):
        source = sources.get(key, "sparkd submit") if result.sources[key] == SUBMISSION_SOURCE else result.sources[key]
        rows[key] = {"value": _redacted_property_value(key, result.values), "source": source}
    if as_json:
        print_json({"properties": rows})
    else:
        for key, row in rows.items():
            print(replace_control_characters(f"{key}={row['value']}  (from {row['source']})"))
    if kind == "command":
        print_stderr_if_open(
            "sparkd submit: Nothing was uploaded or submitted. If the command starts Spark, these properties override the worker's "
            "spark-defaults.conf."
        )
        return
    if cluster.inherited_properties is None:
        print_stderr_if_open(
            "sparkd submit: The job does not inherit the cluster's defaults, because the leader has no portable-defaults.conf."
        )
    print_stderr_if_open(
        "sparkd submit: Nothing was uploaded or submitted. The worker can add more properties, such as secrets, paths and classes. On a "
        "secure cluster, it replaces spark.authenticate*, spark.network.crypto.*, spark.ssl.ui.* and the ports. The program can add and "
        "override properties too."
    )


def check_job_with_leader(client: Client, description: Mapping[str, object], is_scheduled: bool) -> None:
    """Report the leader's warning and note about a job's queue and size. Raises ClientError, also if the leader would reject the job."""
    try:
        response = client.call("POST", "/dry-run", {"description": description})
    except Refused as error:
        if error.status >= 500:
            print_stderr_if_open(f"sparkd submit: The job's queue and size were not checked: {error}")
        elif is_scheduled:  # The schedule's own dry run follows, and determines the exit code.
            print_stderr_if_open(f"sparkd submit: warning: The leader would reject the job: {error}")
        else:
            raise ClientError(f"The leader would reject the job: {error}") from None
        return
    if response.get("warning"):
        print_stderr_if_open(f"sparkd submit: warning: {response['warning']}")
    if response.get("note"):
        print_stderr_if_open(f"sparkd submit: {response['note']}")


def _redacted_property_value(key: str, properties: Mapping[str, str]) -> str:
    value = properties[key]
    if is_redacted_name(key) or is_secret(key, value) or matches_redaction_pattern(properties.get(REDACTION_KEY, ""), key, value):
        return REDACTED
    return redact(value)
