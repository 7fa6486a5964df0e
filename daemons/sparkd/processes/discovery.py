"""Discover a worker's GPUs and other custom resources, from the resources file or else from discovery scripts.

As in Spark's Worker, discovery runs once, before registration. All discovered addresses are offered, even beyond the configured amount.
Source: org.apache.spark.resource.ResourceUtils.getOrDiscoverAllResources, ResourceDiscoveryScriptPlugin, ResourceInformation.parseJson.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import logging
import os
import signal
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from ..core.values import Json
from ..settings import ResourceRequest, WorkerSettings

log = logging.getLogger(__name__)

RESOURCES_FILE = "resources.json"  #: Lists the addresses assigned to a driver or executor. Stored in its control directory.
SCRIPT_S = 60.0  #: Timeout of a discovery script. A GPU device driver can take 30 s to initialize.
LIMIT = 1024 * 1024  #: Maximum size of a resources file in bytes.
SHOWN = 500  #: Maximum number of characters of script output in an error message.
EXAMPLE = '{"name": "gpu", "addresses": ["0", "1"]}'


class DiscoveryError(Exception):
    """A configured resource could not be discovered. The message names the configuration key and the fix."""


def discover_resources(settings: WorkerSettings) -> WorkerSettings:
    """Return `settings` with the discovered resource addresses. Blocks while the scripts run. Raises DiscoveryError."""
    found = _read_resources_file(settings.resources_file) if settings.resources_file is not None else {}
    # Scripts get the same environment as executors, which includes spark-env.sh and excludes the daemon's secrets.
    environment = settings.environment if settings.environment_is_whole else None
    for request in settings.resource_requests:
        if request.name not in found:
            found[request.name] = _discover_with_script(request, environment)
        if len(found[request.name]) < request.amount:
            where = settings.resources_file or request.script
            summary = f"{len(found[request.name])} ({', '.join(found[request.name][:20])})"
            raise DiscoveryError(f"{request.key('amount')} = {request.amount}, but {where} reports only {summary}")
    for name, addresses in found.items():
        log.info("event=resource name=%s addresses=%s", json.dumps(name), json.dumps(addresses))
    return dataclasses.replace(settings, resources={name: addresses for name, addresses in found.items() if addresses})


def _read_resources_file(path: Path) -> dict[str, tuple[str, ...]]:
    """Return the addresses that spark.worker.resourcesFile allocates to this worker, by resource name."""
    key = "spark.worker.resourcesFile"
    try:
        with path.open("rb") as file:
            body = json.loads(file.read(LIMIT))
    except OSError as error:
        raise DiscoveryError(f"{key} = {path}: cannot be read: {error.strerror}") from None
    except (ValueError, RecursionError):
        raise DiscoveryError(f"{key} = {path}: the file is not valid JSON") from None
    try:
        own = [(str(one["id"]["resourceName"]), one["addresses"]) for one in body if one["id"]["componentName"] == "spark.worker"]
    except (KeyError, TypeError):
        example = '[{"id": {"componentName": "spark.worker", "resourceName": "gpu"}, "addresses": ["0", "1"]}]'
        raise DiscoveryError(f"{key} = {path}: expected a list such as {example}") from None
    return {name: _validate_addresses(addresses, f"{key} = {path}: {name}") for name, addresses in own}


def _discover_with_script(request: ResourceRequest, environment: Mapping[str, str] | None) -> tuple[str, ...]:
    """Run a discovery script and return the addresses that it prints."""
    key = f"{request.key('discoveryScript')} = {request.script}"
    if not request.script:
        more = "set a discoveryScript, or list the addresses in spark.worker.resourcesFile"
        raise DiscoveryError(f"{request.key('amount')} = {request.amount}, but no addresses are configured: {more}")
    try:
        code, output, errors = _run_script([request.script], environment)
    except OSError as error:
        raise DiscoveryError(f"{key}: cannot be run: {error.strerror}") from None
    except subprocess.TimeoutExpired:
        raise DiscoveryError(f"{key}: timed out after {SCRIPT_S:g} s") from None
    if code:
        raise DiscoveryError(f"{key}: failed with exit code {code}: {errors.strip()[-SHOWN:] or 'no error output'}")
    try:
        body: Json = json.loads(output)
        name, addresses = body["name"], body["addresses"]
    except (ValueError, KeyError, TypeError, RecursionError):
        raise DiscoveryError(f"{key}: must print one line of JSON such as {EXAMPLE}, not {output.strip()[:SHOWN]!r}") from None
    if name != request.name:
        raise DiscoveryError(f"{key}: printed the resource name {str(name)[:SHOWN]!r}, expected {request.name!r}")
    return _validate_addresses(addresses, key)


def _run_script(command: Sequence[str], environment: Mapping[str, str] | None) -> tuple[int, str, str]:
    """Run a command and return its exit code, stdout and stderr. A timeout kills its process group. Raises OSError, TimeoutExpired."""
    pipe = subprocess.PIPE
    with subprocess.Popen(
        command, env=environment, stdin=subprocess.DEVNULL, stdout=pipe, stderr=pipe, text=True, errors="replace", start_new_session=True
    ) as script:
        try:
            output, errors = script.communicate(timeout=SCRIPT_S)
        except subprocess.TimeoutExpired:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(script.pid, signal.SIGKILL)
            raise
        return script.returncode, output, errors


def _validate_addresses(value: Json, where: str) -> tuple[str, ...]:
    if not isinstance(value, list) or not all(isinstance(one, str | int) and not isinstance(one, bool) and str(one) for one in value):
        raise DiscoveryError(f"{where}: the addresses must be a list of strings")
    found = tuple(str(one) for one in value)
    twice = sorted({one for one in found if found.count(one) > 1})
    if twice:
        raise DiscoveryError(f"{where}: address {twice[0]!r} is listed twice")
    return found


def format_resources_file(component: str, resources: Mapping[str, Sequence[str]]) -> str:
    """Return the contents of a process's resources file. `component` is spark.driver or spark.executor.

    Source: StandaloneResourceUtils.prepareResourcesFile.
    """
    body = [{"id": {"componentName": component, "resourceName": name}, "addresses": list(some)} for name, some in resources.items()]
    return json.dumps(body, separators=(",", ":"))
