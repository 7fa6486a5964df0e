"""Builds the driver description that `sparkd submit` sends to the leader. http/descriptions.py parses it there."""

from __future__ import annotations

import os
from pathlib import Path

from ...client import submit_defaults
from ...client.job_versions import JobVersions
from ...client.submit_defaults import Properties
from ...config.driver_properties import describe_trimmed_variable, normalize_heap_size
from ...config.precedence import DEFAULT_MEMORY_MB, DRIVER_CORES, DRIVER_MEMORY
from ...config.values import parse_memory_mb
from ...core import features
from ...core.scheduling.queues import QUEUE_PROPERTY
from ...core.values import REPEAT_WRITES_PROPERTY, DriverDescription
from ...shared import native_engine
from ...shared.secret_keys import strip_url_secrets
from ..common import UsageError, print_stderr_if_open
from . import env_files, scala
from .files import JobFiles
from .options import FILE_OPTIONS, SubmitOptions
from .versions import create_job_versions


def warn(text: str) -> None:
    """Print a warning about the submission."""
    print_stderr_if_open(f"sparkd submit: warning: {text}")


def build_driver_description(options: SubmitOptions, properties: Properties, files: JobFiles) -> dict[str, object]:
    """Return the description to submit. Raises UsageError, ConfigError, ClientError.

    The options override this host's `properties` in place, and the files that they name are added to `files`.
    """
    properties.override_properties(dict(map(_parse_conf_option, options.conf)), "--conf")
    environment = env_files.merge_variables_into_job(
        files.locate_and_exclude_env_files(), dict(map(_parse_env_option, options.env)), properties
    )
    versions = create_job_versions(options, properties, environment, files.uploads)
    resource = files.add_directory_and_program()
    _set_properties_from_options(options, properties)
    _warn_if_no_executor_fits(properties)
    description: dict[str, object] = {
        "kind": options.driver_kind,
        "name": _choose_job_name(options, resource),
        "environment": environment,
        "properties": properties.values,
        "supervise": options.supervise,
        **options.job_fields,
    }
    if options.driver_kind == "command":
        description |= _build_command_fields(options, properties)
    else:
        description |= _build_spark_program_fields(options, properties, files, resource)
        _warn_about_scala_mismatch(options, properties, versions)
    job = DriverDescription(
        options.driver_kind, arguments=tuple(options.driver_arguments), environment=environment, properties=properties.values
    )
    if features.configures_spark_commands(job):
        description["spark_commands"] = True
    files.add_requirements()
    return versions.add_versions_to_description(description)


def _build_command_fields(options: SubmitOptions, properties: Properties) -> dict[str, object]:
    """Return the fields of a plain command, which reserves at least the size that its properties give to Spark's driver."""
    _reject_native_property(properties)
    spark_cores = properties.driver_cores()
    heap_mb = properties.driver_memory_mb()
    cores = options.cores or spark_cores
    memory_mb = max(heap_mb, DEFAULT_MEMORY_MB) if options.memory is None else parse_memory_mb(options.memory)
    for key, flag, exceeds in ((DRIVER_CORES, "--cores", spark_cores > cores), (DRIVER_MEMORY, "--memory", heap_mb > memory_mb)):
        if exceeds and key in properties.values:
            raise UsageError(
                f"{key}={properties.values[key]} (from {properties.sources[key]}) exceeds {flag}, which the cluster reserves for the "
                f"command; raise {flag}, or remove the property"
            )
    if DRIVER_MEMORY in properties.values:
        properties.values[DRIVER_MEMORY] = normalize_heap_size(properties.values[DRIVER_MEMORY], heap_mb)
    return {"argv": options.driver_arguments, "cores": cores, "memory_mb": memory_mb}


def _build_spark_program_fields(options: SubmitOptions, properties: Properties, files: JobFiles, resource: str) -> dict[str, object]:
    """Return the fields of a jar or a Python program, whose name and size can also come from Spark properties."""
    if error := describe_trimmed_variable(properties.values):  # A plain command gets this error only when it starts Spark.
        raise UsageError(error)
    _set_driver_name_and_size(options, properties)
    file_lists = {}
    for option, value in options.property_options.items():
        if option in FILE_OPTIONS and value:
            file_lists[option.key] = files.add_file_list(value)
    properties.values |= file_lists
    jar = resource if options.jar else ""
    fields = submit_defaults.build_driver_fields(
        properties, jar, _choose_job_name(options, resource), options.supervise, warn, resolved=file_lists
    )
    if native_engine.is_enabled_for_job(properties.values):
        fields = {**fields, "native": True}
    return {**fields, "resource": resource, "main_class": options.class_name, "arguments": options.driver_arguments}


def _choose_job_name(options: SubmitOptions, resource: str) -> str:
    name = options.name or options.module or options.class_name
    if name:
        return name
    if options.py:
        return Path(strip_url_secrets(resource) if "://" in resource else resource).name
    return Path(options.arguments[0]).name


def _set_properties_from_options(options: SubmitOptions, properties: Properties) -> None:
    if options.queue:
        properties.override_properties({QUEUE_PROPERTY: options.queue}, "--queue")
    if options.native:
        properties.override_properties({native_engine.PROPERTY: "true"}, "--native")
    if options.repeat_writes:
        _reject_conflicting_repeat_writes(options)
        properties.override_properties({REPEAT_WRITES_PROPERTY: "false"}, "--repeat-writes")
    for option, value in options.property_options.items():
        if options.driver_kind == "command" and option in FILE_OPTIONS:
            raise UsageError(f"{option.flag} requires --jar or --py; use --working-dir, and pass {option.flag} to Spark's command after --")
        properties.override_properties({option.key: value}, option.flag)


def _reject_native_property(properties: Properties) -> None:
    if native_engine.is_enabled_for_job(properties.values):
        source = properties.sources[native_engine.PROPERTY]
        raise UsageError(f"{native_engine.PROPERTY} (from {source}) requires --jar, --py or --project")


def _reject_conflicting_repeat_writes(options: SubmitOptions) -> None:
    value = dict(map(_parse_conf_option, options.conf)).get(REPEAT_WRITES_PROPERTY, "false")
    if value.strip().lower() != "false":
        raise UsageError(f"--repeat-writes sets {REPEAT_WRITES_PROPERTY}=false, but --conf sets it to {value!r}; remove one of the options")


def _set_driver_name_and_size(options: SubmitOptions, properties: Properties) -> None:
    for flag, key, value in (
        ("--name", "spark.app.name", options.name),
        ("--cores", "spark.driver.cores", options.cores),
        ("--memory", "spark.driver.memory", options.memory),
    ):
        if value:
            properties.override_properties({key: str(value)}, flag)


def _parse_conf_option(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not name or not equals:
        raise UsageError(f"--conf {name}: expected NAME=VALUE")
    return name, value


def _parse_env_option(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not name:
        raise UsageError("--env : expected NAME=VALUE")
    if equals:
        return name, value
    if name not in os.environ:
        raise UsageError(f"--env {name}: the variable is not set in this shell; pass {name}=VALUE")
    return name, os.environ[name]


def _warn_about_scala_mismatch(options: SubmitOptions, properties: Properties, versions: JobVersions) -> None:
    lists = [options.jar, properties.values.get("spark.jars", ""), properties.values.get("spark.jars.packages", "")]
    for warning in scala.describe_mismatches(lists, versions.worker_versions):
        warn(warning)


def _warn_if_no_executor_fits(properties: Properties) -> None:
    """Warn if the core limit is below the size of one executor. This is not an error, because the program can change both values."""
    size_key, limit_key = "spark.executor.cores", "spark.cores.max"
    try:
        size, limit = int(properties.values[size_key]), int(properties.values[limit_key])
    except (KeyError, ValueError):
        return
    if 0 < limit < size:
        warn(
            f"{size_key}={size} (from {properties.sources[size_key]}) exceeds {limit_key}={limit} (from {properties.sources[limit_key]}),"
            f" so no executor can start with that size. Lower {size_key} or raise {limit_key}."
            " A cluster with spark_auto_size shrinks the executor instead."
        )
