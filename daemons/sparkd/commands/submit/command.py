"""`sparkd submit`: submit a command, a jar or a Python program in cluster mode."""

from __future__ import annotations

import contextlib
import os
import sys
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from ...client import submit_defaults
from ...client.rest import Client, new_request_id
from ...client.submit_defaults import ClusterDefaults, Properties
from ...client.uploads import Uploads
from ..common import FAILED, UsageError, create_client, format_local_time, ignoring_closed_pipe, print_json, print_stderr_if_open
from . import dry_run, schedule_deployment
from . import parser as submit_parser
from .description import build_driver_description, warn
from .files import JobFiles, resolve_path
from .options import SubmitOptions, validate_job_fields, validate_program, validate_project
from .results import Results


def run(argv: list[str]) -> int:
    """Submit a driver, and with --wait or --follow, wait until it terminates."""
    options = _read_options(argv)
    file_entries = _read_properties_file(options)
    options = _with_properties_file_master(options, file_entries)
    cluster = ClusterDefaults(partial(create_client, options.connection))
    properties = _load_host_properties(options, file_entries, cluster)
    results = Results(options)
    with _open_uploads(options) as uploads:
        validate_program(options)
        description = build_driver_description(options, properties, JobFiles(options, uploads, list(results.targets)))
        submission = results.add_outputs_to_description(description, cluster)
        if options.dry_run:
            dry_run.print_effective_properties(options.driver_kind, submission["properties"], properties.sources, cluster, options.json)
            if options.driver_kind != "command":  # The dry run of a plain command needs no cluster.
                dry_run.check_job_with_leader(create_client(options.connection), submission, is_scheduled=options.schedule is not None)
        submission["properties"] |= submit_defaults.property_listing_host_keys(properties)
        if options.schedule is not None:
            deploy = schedule_deployment.show_dry_run if options.dry_run else schedule_deployment.deploy_schedule
            return deploy(options, submission, uploads)
        return 0 if options.dry_run else _submit_driver(options, submission, uploads, results)


def _read_options(argv: list[str]) -> SubmitOptions:
    """Parse and validate the command line, and find the requirements file. Raises UsageError."""
    options = submit_parser.parse_command_line(argv)
    if options.follow and options.json:
        raise UsageError("--follow and --json cannot be used together, because the driver's output goes to stdout; use --wait --json")
    validate_project(options)
    if options.requirements:
        options = replace(options, requirements=resolve_path(options.directory_to_upload, options.requirements))
        if not Path(options.requirements).is_file():
            raise UsageError(f"--requirements {options.requirements}: there is no such file")
    if options.schedule is not None:
        schedule_deployment.validate_schedule_options(options)
    elif options.time_zone is not None:
        raise UsageError('--time-zone requires --schedule, such as --schedule "0 2 * * *"')
    elif options.notify is not None:
        raise UsageError("--notify requires --schedule; to get the result of a single job, pass --wait")
    validate_job_fields(options)
    if options.driver_kind == "command" and options.load_spark_defaults:
        raise UsageError("--load-spark-defaults requires --jar or --py; remove it, because a command always gets the worker's defaults")
    return options


def _read_properties_file(options: SubmitOptions) -> dict[str, str]:
    return submit_defaults.read_properties_file(Path(options.properties_file), warn) if options.properties_file else {}


def _with_properties_file_master(options: SubmitOptions, file_entries: Mapping[str, str]) -> SubmitOptions:
    """Make spark.master of --properties-file the default for --masters, because spark-defaults.conf may name another cluster."""
    master_url = file_entries.get("spark.master", "")
    if options.connection.masters or os.environ.get("SPARKD_MASTERS") or not master_url.startswith("spark://"):
        return options
    return replace(options, connection=options.connection._replace(masters=master_url))


def _load_host_properties(options: SubmitOptions, file_entries: Mapping[str, str], cluster: ClusterDefaults) -> Properties:
    """Return this host's Spark properties. A command gets only those of --properties-file. Raises FileProblem, ClientError."""
    if options.driver_kind == "command":
        properties = Properties()
        entries = {key: value for key, value in file_entries.items() if key not in submit_defaults.PLACEMENT_KEYS}
        properties.override_properties(entries, options.properties_file)
        return properties
    return submit_defaults.load_host_properties(
        os.environ, options.properties_file, options.load_spark_defaults, warn, cluster, file_entries
    )


def _open_uploads(options: SubmitOptions) -> contextlib.AbstractContextManager[Uploads | None]:
    """Return the collector of the job's local files, or an empty context if the job uploads nothing."""
    if not (options.directory_to_upload or options.requirements or options.upload):
        return contextlib.nullcontext()
    if options.dry_run and options.schedule is None:  # A schedule's files are packed, so that the leader can compare their hashes.
        return dry_run.SkippedUploads(create_client(options.connection))
    return Uploads(create_client(options.connection), options.single_copy, lambda text: print_stderr_if_open(f"sparkd submit: {text}"))


def _submit_driver(options: SubmitOptions, description: Mapping[str, object], uploads: Uploads | None, results: Results) -> int:
    request_id = options.request_id or new_request_id()
    on_existing = _warn_about_existing_driver if options.request_id else None  # Only this command's own retry can repeat a random id.
    new_client = partial(create_client, options.connection)
    if options.follow:
        from ..follow import submit_and_follow

        return submit_and_follow(
            new_client,
            description,
            request_id,
            on_existing,
            unused_id=not options.request_id,
            uploads=uploads,
            on_end=results.fetch_and_report_results,
            show_progress=not options.no_progress,
        )
    client = new_client()
    driver_id = client.submit(description, request_id, on_existing, None, uploads)
    if options.wait:
        return _wait_for_result(client, driver_id, request_id, results, options.json)
    if options.json:
        print_json({"id": driver_id, "request_id": request_id})
    else:
        print(driver_id)
    return 0


def _wait_for_result(client: Client, driver_id: str, request_id: str, results: Results, as_json: bool) -> int:
    from ...core.diagnosis import format_driver_notices
    from ..follow import wait_for_driver

    if not as_json:
        with ignoring_closed_pipe(sys.stdout):
            print(driver_id)
    row = wait_for_driver(client, driver_id)
    for notice in format_driver_notices(row.get("notices", ()), row.get("omitted_notices", 0)):
        warn(notice)
    if as_json:
        with ignoring_closed_pipe(sys.stdout):
            print_json({"request_id": request_id, **row})
    elif row["state"] != "FINISHED" and row.get("message"):
        print_stderr_if_open(f"{driver_id}: {row['message']}")
    results.fetch_and_report_results(client, row)
    return 0 if row["state"] == "FINISHED" else FAILED


def _warn_about_existing_driver(driver_id: str, submitted_ms: int | None) -> None:
    when = f", submitted at {format_local_time(submitted_ms)}" if submitted_ms else ""
    warn(f"reusing the existing driver {driver_id}{when}, which has the same --request-id. To start a new driver, use a new request id.")
