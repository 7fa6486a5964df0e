"""Spark's REST submission protocol, /v1/submissions/{create,kill,killall,status,clear,readyz}, for an unmodified spark-submit.

Source: org.apache.spark.deploy.rest.{RestSubmissionServer, StandaloneRestServer, SubmitRestProtocolMessage} of 4.3.0, and responses
recorded from it (tests/unit/sparkd/fixtures/rest). There are three deliberate differences: every response is a protocol message where
Spark sends HTML or a stack trace, a validation error names the field, and a standby reports a clear request as failed.
"""

from __future__ import annotations

import asyncio
import json
import os
import re
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from aiohttp import web

from .. import audit
from ..config import driver_properties
from ..config.driver_properties import split_command as split_command
from ..config.values import INT_MAX, IntegerRange, parse_boolean, parse_memory_mb
from ..core.resources import parse_driver_resources
from ..core.states import MasterStatus
from ..core.submitter import user_name_from_environment
from ..core.values import DriverDescription, Json
from ..errors import NotAlive, NotDurable, interrupted_request_advice
from ..shared import writes_jar
from . import scope, views
from .interfaces import MasterInterface, build_and_wait_for_commit
from .responses import BadBody, parse_json, read_body

#: The Spark version whose protocol is implemented. Responses report it as serverSparkVersion.
SPARK_VERSION = "4.3.0"
VERSION = "v1"
UNKNOWN_VERSION = 468

_EXCEPTIONS = "org.apache.spark.deploy.rest"
_MISSING = f"{_EXCEPTIONS}.SubmitRestMissingFieldException"
_INVALID = f"{_EXCEPTIONS}.SubmitRestProtocolException"
_FIELDS = ("action", "appArgs", "appResource", "clientSparkVersion", "environmentVariables", "mainClass", "message", "sparkProperties")
#: Valid protocol messages that are not submission requests.
_OTHER_MESSAGES = frozenset(
    (
        "ClearResponse",
        "CreateSubmissionResponse",
        "ErrorResponse",
        "KillAllSubmissionResponse",
        "KillSubmissionResponse",
        "ReadyzResponse",
        "SubmissionStatusResponse",
    )
)
#: Variables that are valid only on the submitter's host (DriverEnvironment.HOST_SPECIFIC_ENV_VARS).
_HOST_SPECIFIC = frozenset(("SPARK_LOCAL_IP", "SPARK_LOCAL_HOSTNAME"))
_SPARK_SUBMIT = "org.apache.spark.deploy.SparkSubmit"
_CORES = IntegerRange(1, INT_MAX)
_MEMORY_DEFAULT_MB = 1024  # ClientArguments.DEFAULT_MEMORY


class BadRequest(Exception):
    """A request is malformed. The exception text is the complete message of the 400 response."""


class SubmissionRejected(Exception):
    """The cluster rejects a well-formed submission."""


def _malformed_request_error(exception: str, message: str) -> BadRequest:
    return BadRequest(f"Malformed request: {exception}: {message}")


def _validation_error(why: str, exception: str = _INVALID) -> BadRequest:
    """Return a validation error with Spark's message, followed by the cause, which Spark omits."""
    return _malformed_request_error(_INVALID, f"Validation of message CreateSubmissionRequest failed!\nCaused by: {exception}: {why}")


class Submission:
    """A CreateSubmissionRequest, validated."""

    def __init__(self, body: Json) -> None:
        action = body.get("action") if isinstance(body, dict) else None
        if not isinstance(action, str):
            raise _malformed_request_error(_MISSING, "Action field not found in JSON:")
        if action in _OTHER_MESSAGES:
            raise BadRequest(f"Received message of unexpected type {action}.")
        if action != "CreateSubmissionRequest":
            raise _malformed_request_error(_INVALID, "Unknown action. Expected CreateSubmissionRequest.")
        # Report unknown fields as Spark does. Spark serializes the parsed request again and reports each field that is missing from the
        # result. A null field is dropped by that serialization and so counts as unknown, except for environmentVariables.
        self.unknown = [name for name, value in body.items() if name not in _FIELDS or (value is None and name != "environmentVariables")]
        self.resource = _parse_optional_string(body, "appResource")
        self.main_class = _parse_optional_string(body, "mainClass")
        self.arguments = _parse_string_list(body, "appArgs")
        self.properties = _parse_string_map(body, "sparkProperties")
        self.environment = _parse_string_map(body, "environmentVariables") or {}
        self.client_version = _parse_optional_string(body, "clientSparkVersion") or ""
        if _parse_optional_string(body, "clientSparkVersion") is None:
            raise _validation_error("Field 'clientSparkVersion' is missing in message CreateSubmissionRequest.", _MISSING)
        self._validate_submission()

    def _validate_submission(self) -> None:
        """Apply the checks of Spark's CreateSubmissionRequest.doValidate."""
        if self.properties is None:
            raise _validation_error("No Spark properties set!")
        if self.resource is None:
            raise _validation_error("Field 'appResource' is missing in message CreateSubmissionRequest.", _MISSING)
        for key, kind, parse in (
            ("spark.driver.supervise", "boolean", parse_boolean),
            ("spark.driver.cores", "numeric", float),
            ("spark.cores.max", "numeric", float),
            ("spark.driver.memory", "memory", parse_memory_mb),
            ("spark.executor.memory", "memory", parse_memory_mb),
        ):
            value = self.properties.get(key)
            if value is None:
                continue
            try:
                parse(value)
            except ValueError as error:
                more = f" ({error})" if kind != "numeric" else ""
                raise _validation_error(f"Property '{key}' expected {kind} value: actual was '{value}'.{more}") from None


def _parse_optional_string(body: Mapping[str, Json], name: str) -> str | None:
    value = body.get(name)
    return None if value is None else _json_scalar_to_string(value, name)


def _json_scalar_to_string(value: Json, name: str) -> str:
    """Return a JSON scalar as a string. Numbers and booleans are converted, as Spark's JSON parser (Jackson) does."""
    if type(value) is str and "\0" not in value:
        return value
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int | float):
        return str(value)
    if isinstance(value, str):
        raise _malformed_request_error(_INVALID, f"Field '{name}' must not contain a NUL byte.")
    raise _malformed_request_error(_INVALID, f"Field '{name}' is not a string.")


def _parse_string_list(body: Mapping[str, Json], name: str) -> tuple[str, ...]:
    value = body.get(name)
    if value is None:
        return ()
    if not isinstance(value, list):
        raise _malformed_request_error(_INVALID, f"Field '{name}' is not a list of strings.")
    return tuple(_json_scalar_to_string(item, name) for item in value)


def _parse_string_map(body: Mapping[str, Json], name: str) -> dict[str, str] | None:
    value = body.get(name)
    if value is None:
        return None
    if not isinstance(value, dict):
        raise _malformed_request_error(_INVALID, f"Field '{name}' is not a map of strings.")
    return {_json_scalar_to_string(key, name): _json_scalar_to_string(item, name) for key, item in value.items()}


def to_driver_description(submission: Submission, daemon: MasterInterface, environ: Mapping[str, str]) -> DriverDescription:
    """Convert a submission to a driver description. {{NAME}} values are replaced from `environ`. Raises BadRequest, SubmissionRejected.

    Source: StandaloneSubmitRequestServlet.buildDriverDescription.
    """
    resource, main_class = submission.resource or "", submission.main_class
    patterns = daemon.settings.rest.allowed_resources
    if patterns and not any(re.fullmatch(pattern, resource) for pattern in patterns):
        raise _malformed_request_error(_MISSING, "Valid application jar path is required")
    if main_class is None:
        raise _malformed_request_error(_MISSING, "Main class is missing.")
    given = {key: _expand_env_placeholder(value, environ) for key, value in (submission.properties or {}).items()}
    variables = writes_jar.remove_from_class_path(submission.environment)
    arguments = submission.arguments
    if main_class == _SPARK_SUBMIT and "spark.app.name" in given:
        arguments = ("-c", f"spark.app.name={given['spark.app.name']}", *arguments)
    try:
        return DriverDescription(
            kind="jvm",
            name=given.get("spark.app.name", ""),
            resource=resource,
            main_class=main_class,
            arguments=arguments,
            environment={
                key: _expand_env_placeholder(value, environ) for key, value in variables.items() if key not in _HOST_SPECIFIC and key
            },
            properties={**given, "spark.master": _driver_master_url(given.get("spark.master", ""), daemon)},
            java_options=driver_properties.java_options(given),
            class_path=driver_properties.class_path(given),
            library_path=driver_properties.library_path(given),
            cores=_parse_property(given, "spark.driver.cores", _CORES, 1),
            memory_mb=_parse_property(given, "spark.driver.memory", parse_memory_mb, _MEMORY_DEFAULT_MB),
            supervise=_parse_property(given, "spark.driver.supervise", parse_boolean, False),
            resource_amounts=parse_driver_resources(given),
            spark_line=_installed_spark_minor_version(submission.client_version, daemon),
        )
    except ValueError as error:
        raise _validation_error(str(error)) from None


def _driver_master_url(requested: str, daemon: MasterInterface) -> str:
    """Return the value of spark.master for a submitted driver.

    `requested` is the submitted value. A URL other than spark://, such as local[2], is returned unchanged.

    For a spark:// URL, the result lists the RPC addresses of the known masters. `requested` holds REST addresses, which may belong to a
    proxy or a load balancer. If at least one of them belongs to a known master, the rest are assumed to be stopped masters and are added.
    """
    named = driver_properties.master_addresses(requested)
    if requested and not named:
        return requested
    masters = daemon.masters()
    rpc_addresses = {master.rest.rpartition("://")[2]: f"{master.host}:{master.port}" for master in masters}
    rest_port, rpc_port = f":{daemon.settings.rest.port}", f":{daemon.settings.port}"
    named = [rpc_addresses.get(address) or re.sub(f"{rest_port}$", rpc_port, address) for address in named]
    known = ",".join(f"{master.host}:{master.port}" for master in masters)
    return driver_properties.merge_master_urls(f"spark://{known}", f"spark://{','.join(named)}")


def _installed_spark_minor_version(version: str, daemon: MasterInterface) -> str:
    """Return the client's Spark minor version, such as "3.5", if a worker has that version installed.

    Otherwise return "", which lets the driver run on any Spark version.
    """
    line, cluster = ".".join(version.split(".")[:2]), daemon.cluster()
    return line if cluster is not None and cluster.has_spark_version(line) else ""


def _parse_property(given: Mapping[str, str], key: str, parse: Any, default: Any) -> Any:
    """Return a parsed property or its default. Raises ValueError with the property name."""
    if key not in given:
        return default
    try:
        return parse(given[key])
    except ValueError as error:
        raise ValueError(f"Property '{key}' must be {error}: actual was '{given[key]}'.") from None


def _expand_env_placeholder(value: str, environ: Mapping[str, str]) -> str:
    """Replace a value of the form {{NAME}} with the master's environment variable NAME, if it is set."""
    if value.startswith("{{") and value.endswith("}}") and len(value) > 4:
        return environ.get(value[2:-2], value)
    return value


def protocol_response(action: str, status: int = 200, **fields: Json) -> web.Response:
    """Return a protocol response in Spark's exact JSON formatting. Fields that are None are omitted."""
    body = {"action": action, "serverSparkVersion": SPARK_VERSION, **fields}
    lines = [f'  "{name}" : {_format_json_value(value)}' for name, value in sorted(body.items()) if value is not None]
    return web.Response(
        body=("{\n" + ",\n".join(lines) + "\n}").encode(),
        status=status,
        reason="Unknown protocol version" if status == UNKNOWN_VERSION else None,
        headers={"Content-Type": "application/json;charset=utf-8"},
    )


_AS_JACKSON = json.JSONEncoder(ensure_ascii=False).encode


def _format_json_value(value: Json) -> str:
    if isinstance(value, bool):  # Format booleans by hand for speed. JSONEncoder sets up a new encoder for each non-string value.
        return "true" if value else "false"
    if isinstance(value, list):
        return f"[ {', '.join(json.dumps(item) for item in value)} ]"
    return _AS_JACKSON(value)


def error_response(text: str, status: int = 400, **fields: Json) -> web.Response:
    """Return an ErrorResponse."""
    return protocol_response("ErrorResponse", status, message=text, **fields)


def _describe_unknown_outcome(refusal: NotAlive) -> str:
    leader = f", {refusal.leader.url}," if refusal.leader is not None else ""
    return f"This master lost leadership before the store confirmed the submission. The next leader{leader} may or may not have it."


class Submissions:
    """Handlers for the actions of Spark's REST protocol.

    A master that is not the leader (NotAlive) sends the same response as a Spark standby. Errors that are specific to sparkd are sent as an
    ErrorResponse. The alternative, a response with success=false, would hide the reason, because spark-submit does not print its message.
    """

    def __init__(self, daemon: MasterInterface, environ: Mapping[str, str] | None = None) -> None:
        self.daemon = daemon
        self._environ = os.environ if environ is None else environ

    async def route_request(self, request: web.Request) -> web.Response:
        """Route a request to the handler of its action, or return Spark's error for an unknown path."""
        parts = [part for part in request.path.split("/") if part]
        hint = f" Please submit requests through {request.scheme}://[host]:[port]/{VERSION}/submissions/..."
        if not parts:
            return error_response("Missing protocol version." + hint)
        if parts[0] != VERSION:
            return error_response(f"Unknown protocol version '{parts[0]}'." + hint, UNKNOWN_VERSION, highestProtocolVersion=VERSION)
        if parts[1:2] != ["submissions"]:
            if len(parts) == 1:
                return error_response("Missing the /submissions prefix." + hint)
            # The version is valid and the path is wrong, but Spark reports this case as an unknown version. Send the same response.
            return error_response(f"Unknown protocol version '{VERSION}'." + hint, UNKNOWN_VERSION, highestProtocolVersion=VERSION)
        verb = _VERBS.get(parts[2]) if len(parts) > 2 else None
        if verb is None:
            verbs = "/create, /kill, /killall, /clear, /status, or /readyz"
            return error_response(f"Missing an action: please specify one of {verbs}." + hint)
        method, handler = verb
        if request.method != method and not (method == "GET" and request.method == "HEAD"):
            reply = error_response(f"HTTP method {request.method} is not supported by this URL", 405)
            reply.headers["Allow"] = "GET, HEAD" if method == "GET" else method
            return reply
        return await handler(self, request, parts[3] if len(parts) > 3 else "")

    async def create_submission(self, request: web.Request, _: str = "") -> web.Response:
        """Submit a driver. As in Spark, the request is validated first, so even a standby responds to a malformed request with 400."""
        action = "CreateSubmissionResponse"
        unknown: list[str] = []
        status_at_login = self.daemon.status()
        try:
            body = await read_body(request, self.daemon.settings.rest.max_body_bytes)
            # Yield to the event loop after reading and again after parsing. Concurrent requests are then all parsed in a row, and all
            # submitted in a row. This raises throughput, because the code of each stage stays in the CPU cache.
            await asyncio.sleep(0)
            submission = Submission(parse_json(body))
            unknown = submission.unknown
            claimed = audit.current_actor().claimed = user_name_from_environment(submission.environment)
            environ = self._environ if scope.may_read_all_work(request) else {}  # The master's environment may contain secrets.
            description = scope.add_submitter_and_owner(
                self.daemon, request, to_driver_description(submission, self.daemon, environ), claimed
            )
            await asyncio.sleep(0)
            if status_at_login is not MasterStatus.ALIVE and self.daemon.status() is MasterStatus.ALIVE:
                # The token was verified before this master had loaded the revocations and the retired keys.
                raise NotAlive(status_at_login, self.daemon.leader())
            answer = await self.daemon.submit(description)
        except BadBody as refusal:
            if refusal.status == 400:
                return error_response(f"Malformed request: {refusal}")
            return error_response(str(refusal), refusal.status)
        except BadRequest as refusal:
            return error_response(str(refusal))
        except SubmissionRejected as refusal:
            return error_response(str(refusal))
        except NotDurable as refusal:
            return error_response(str(refusal), 503)
        except NotAlive as refusal:
            if refusal.uncertain:
                # Leadership was lost during the write, so the submission may have been stored. Do not send Spark's usual standby response.
                # The client would retry on the next master, and the driver could run twice.
                return error_response(f"{_describe_unknown_outcome(refusal)} Check its driver list before you submit again.", 500)
            why = f"{refusal}. Can only accept driver submissions in ALIVE state."
            return protocol_response(action, message=why, success=False, unknownFields=unknown or None)
        # Send the reason, such as a full state store or an unknown queue, as an ErrorResponse, so that spark-submit prints it.
        if not answer.ok:
            return error_response(answer.message, 429 if answer.full else 400)
        return protocol_response(
            action, message=answer.message, success=True, submissionId=answer.id or None, unknownFields=unknown or None
        )

    async def kill_driver(self, request: web.Request, driver_id: str) -> web.Response:
        """Kill a driver."""
        action = "KillSubmissionResponse"
        if not driver_id:
            return error_response("Submission ID is missing in kill request.")
        try:
            answer = await scope.kill_driver(self.daemon, request, driver_id)
        except NotAlive as refusal:
            return protocol_response(
                action,
                message=f"{refusal}. Can only kill drivers in ALIVE state.{interrupted_request_advice(refusal)}",
                submissionId=driver_id,
                success=False,
            )
        except NotDurable as refusal:
            return error_response(f"{refusal}{interrupted_request_advice(refusal)}", 503)
        return protocol_response(action, message=answer.message, submissionId=driver_id, success=answer.ok)

    async def kill_all_drivers(self, _: web.Request, __: str) -> web.Response:
        """Kill all drivers."""
        action = "KillAllSubmissionResponse"
        try:
            answer = await self.daemon.kill_all()
        except NotAlive as refusal:
            return protocol_response(
                action, message=f"{refusal}. Can only kill drivers in ALIVE state.{interrupted_request_advice(refusal)}", success=False
            )
        except NotDurable as refusal:
            return error_response(f"{refusal}{interrupted_request_advice(refusal)}", 503)
        return protocol_response(action, message=answer.message, success=answer.ok)

    async def clear_completed(self, _: web.Request, __: str) -> web.Response:
        """Remove completed drivers and applications from the history."""
        try:
            answer = await self.daemon.clear_completed()
        except NotAlive as refusal:
            return protocol_response(
                "ClearResponse", message=f"{refusal}. Can only clear in ALIVE state.{interrupted_request_advice(refusal)}", success=False
            )
        except NotDurable as refusal:
            return error_response(f"{refusal}{interrupted_request_advice(refusal)}", 503)
        return protocol_response("ClearResponse", message="" if answer.ok else answer.message, success=answer.ok)

    async def get_driver_status(self, request: web.Request, driver_id: str) -> web.Response:
        """Return a driver's status."""
        if not driver_id:
            return error_response("Submission ID is missing in status request.")
        return await build_and_wait_for_commit(self.daemon, lambda: self._driver_status_response(request, driver_id))

    def _driver_status_response(self, request: web.Request, driver_id: str) -> web.Response:
        action = "SubmissionStatusResponse"
        cluster = scope.visible_cluster(self.daemon, request)
        found = views.driver_status(cluster, driver_id) if cluster is not None else None
        now = self.daemon.status()
        if now is not MasterStatus.ALIVE:
            why = f"{NotAlive(now, None)}. Can only request driver status in ALIVE state."
            return protocol_response(
                action, message=f"Exception from the cluster:\njava.lang.Exception: {why}", submissionId=driver_id, success=False
            )
        if found is None:
            return protocol_response(action, submissionId=driver_id, success=False)
        return protocol_response(
            action,
            submissionId=driver_id,
            success=True,
            driverState=found.state,
            workerId=found.worker_id or None,
            workerHostPort=found.worker_address or None,
            message=f"Exception from the cluster:\n{found.message}" if found.message else None,
        )

    async def handle_readiness_check(self, _: web.Request, __: str) -> web.Response:
        """Report whether the master accepts submissions. Unlike Spark, a RECOVERING master reports that it is not ready."""
        if self.daemon.status() is not MasterStatus.ALIVE:
            return error_response("Master is not ready.", 503)
        return protocol_response("ReadyzResponse", message="", success=True)


_VERBS: Mapping[str, tuple[str, Callable[[Submissions, web.Request, str], Awaitable[web.Response]]]] = {
    "create": ("POST", Submissions.create_submission),
    "kill": ("POST", Submissions.kill_driver),
    "killall": ("POST", Submissions.kill_all_drivers),
    "clear": ("POST", Submissions.clear_completed),
    "status": ("GET", Submissions.get_driver_status),
    "readyz": ("GET", Submissions.handle_readiness_check),
}


def add_submission_routes(app: web.Application, daemon: MasterInterface) -> None:
    """Add the routes of Spark's REST protocol. Call this last, because it includes a catch-all route."""
    submissions = Submissions(daemon)
    # The catch-all route also handles these requests. Exact routes are faster to match, and can be opened to submitters.
    app.router.add_post(f"/{VERSION}/submissions/create", submissions.create_submission)
    app.router.add_post(f"/{VERSION}/submissions/kill/{{id}}", submissions.route_request)
    app.router.add_get(f"/{VERSION}/submissions/status/{{id}}", submissions.route_request)
    app.router.add_route("*", "/{path:.*}", submissions.route_request)
