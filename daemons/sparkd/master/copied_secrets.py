"""Remove a submission's copies of the secrets that the workers supply. No I/O.

A stored copy would reach ZooKeeper and the backups, and would override the workers' value after a rotation.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace

from ..config import driver_properties
from ..config.supplied_secrets import fingerprint_secret
from ..core.entities import Worker
from ..core.features import DEFAULTS
from ..core.states import WorkerState
from ..core.values import DriverDescription, WorkerInfo
from ..processes.launching.security import UI_TLS_PREFIX
from ..spark_peers.auth_secret import replace_strings_in_java_stream


def strip_inherited_secrets(
    description: DriverDescription, workers: Iterable[Worker], *cluster_secrets: bytes
) -> tuple[DriverDescription, str]:
    """Apply `strip_worker_supplied_secrets` to a driver that inherits the cluster's defaults.

    Other drivers get no secrets from a worker.
    """
    return (
        strip_worker_supplied_secrets(description, workers, *cluster_secrets)
        if description.inherits_cluster_defaults
        else (description, "")
    )


def strip_worker_supplied_secrets(
    description: DriverDescription, workers: Iterable[Worker], *cluster_secrets: bytes
) -> tuple[DriverDescription, str]:
    """Return a driver without the secrets that all workers supply, and a warning if only some workers supply one of its secrets.

    During a rotation, a worker's fingerprints may use any of the `cluster_secrets`.
    """
    candidates = [worker.info for worker in workers if _may_run_on_worker(worker, description)]
    copies = {}
    warning = ""
    for key in _candidate_secret_keys(description, candidates):
        submitted = {fingerprint_secret(key, description.properties[key], secret) for secret in cluster_secrets}
        differing = [info.host for info in candidates if submitted.isdisjoint(info.secret_fingerprints.get(key, "").split())]
        if not differing:
            copies[key] = description.properties[key]
        elif len(differing) < len(candidates):
            warning = (
                f"The job is stored with its value of {key}, and keeps that value after a rotation, because the worker on {differing[0]} "
                "does not report the same value. If that is unintended, run site.yml and submit the job again."
            )
    return (_remove_properties(description, copies) if copies else description), warning


def _may_run_on_worker(worker: Worker, description: DriverDescription) -> bool:
    """Return whether a driver may start on a worker. A worker that has not yet registered after a failover counts too."""
    return worker.state != WorkerState.DEAD and (description.kind == "jvm" or DEFAULTS in worker.info.features)


def _candidate_secret_keys(description: DriverDescription, workers: Iterable[WorkerInfo]) -> list[str]:
    """Return the submitted properties that are a secret on any worker, except for those that the job has set itself."""
    reported = {key for info in workers for key in info.secret_fingerprints}
    # A secure worker replaces the web UI's passwords in any case, so a warning about them would be wrong.
    secret_keys = {key for key in reported if not key.startswith(UI_TLS_PREFIX)}
    return sorted(secret_keys.intersection(description.properties).difference(description.explicit_properties))


def _remove_properties(description: DriverDescription, copies: Mapping[str, str]) -> DriverDescription:
    """Remove properties from a driver, including the JVM options and the parts of spark-submit's message that repeat them."""
    java_options = driver_properties.java_options(copies)
    options = {*java_options, *(f"-D{key}={value}" for key, value in copies.items())}
    payload = description.payload
    if payload:
        # The worker takes the arguments and the environment from the payload, but builds the JVM options from the description.
        erased = options.difference(description.arguments, description.environment.values())
        payload = replace_strings_in_java_stream(payload, lambda text: "" if text in erased else text)
    return replace(
        description,
        properties={key: value for key, value in description.properties.items() if f"-D{key}={value}" not in options},
        java_options=_remove_option_sequence(description.java_options, java_options),
        payload=payload,
    )


def _remove_option_sequence(options: tuple[str, ...], sequence: tuple[str, ...]) -> tuple[str, ...]:
    """Remove consecutive JVM options. Single words must stay elsewhere, because a word such as --add-opens can occur several times."""
    # spark-submit's -Dspark.* options have become properties, so they are no longer among the options.
    present = tuple(option for option in sequence if option in options)
    for start in range(len(options)):
        end = start + len(present)
        if options[start:end] == present:
            return options[:start] + options[end:]
    return options
