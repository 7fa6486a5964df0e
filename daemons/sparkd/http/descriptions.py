"""Parses and validates the driver description in a submission to sparkd's JSON API."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeVar

from ..core import codec, job_options
from ..core import uploads as upload_rules
from ..core.resources import parse_driver_resources
from ..core.values import FROM_HOST_PROPERTY, DriverDescription, Json, Upload
from ..shared import native_engine
from ..shared.versions import MINOR

T = TypeVar("T")

CORES_LIMIT = 1_000_000
MEMORY_LIMIT_MB = 1 << 31

_VERSIONS = ("spark_line", "python_version")
_TEXTS = ("name", "resource", "main_class", *_VERSIONS)
_LISTS = ("argv", "arguments", "java_options", "class_path", "library_path", "outputs")
_MAPS = ("environment", "properties")
#: `spark_commands` has no effect. Clients send the field because an older leader rejects it, but would ignore a command's properties.
_FLAGS = ("supervise", "native", "spark_commands")
_KNOWN = frozenset((*_TEXTS, *_LISTS, *_MAPS, *_FLAGS, "kind", "cores", "memory_mb", "uploads", *job_options.TYPES))
#: For each kind of driver, the field that names the program.
_PROGRAM_FIELDS = {"command": "argv", "jvm": "main_class", "python": "resource"}


class BadDescription(ValueError):
    """A driver description is invalid. The message names the field but not its value, which may be a secret."""


def parse_description(body: Json) -> DriverDescription:
    """Validate a JSON driver description and return it as a DriverDescription. Raises BadDescription."""
    if not isinstance(body, dict):
        raise BadDescription("description: must be a JSON object")
    unknown = sorted(set(body) - _KNOWN)
    if unknown:
        raise BadDescription(f"description.{unknown[0][:64]}: unknown field; valid fields: {', '.join(sorted(_KNOWN))}")
    kind = body.get("kind")
    if not isinstance(kind, str) or kind not in _PROGRAM_FIELDS:
        raise BadDescription("description.kind: must be command, jvm or python")
    fields = _parse_basic_fields(body)
    if not fields[_PROGRAM_FIELDS[kind]]:
        raise BadDescription(f"description.{_PROGRAM_FIELDS[kind]}: required when kind is {kind}")
    fields["properties"] |= _parse_native_engine_flag(body)
    from_host = set(fields["properties"].pop(FROM_HOST_PROPERTY, "").split(","))
    description = DriverDescription(
        **fields,
        explicit_properties=tuple(key for key in fields["properties"] if key not in from_host),
        sent_fields=tuple(name for name in ("cores", "memory_mb") if name in body),
        uploads=_parse_uploads(body.get("uploads", [])),
        resource_amounts=_parse_resource_amounts(fields["properties"]),
        **_parse_job_options(body),
    )
    problem = job_options.validate_options(description)
    if problem:
        raise BadDescription(f"description: {problem}")
    return description


def _parse_basic_fields(body: Mapping[str, Json]) -> dict[str, Any]:
    """Return the fields for the driver's program, configuration and size, with their defaults."""
    fields: dict[str, Any] = {"kind": body["kind"]}
    for name in _TEXTS:
        fields[name] = _parse_text(body.get(name, ""), name)
    for name in _VERSIONS:
        if fields[name] and not MINOR.fullmatch(fields[name]):
            raise BadDescription(f"description.{name}: must be a minor version in the form X.Y")
    for name in _LISTS:
        fields[name] = parse_string_list(body.get(name, []), name)
    for name in _MAPS:
        fields[name] = _parse_string_map(body.get(name, {}), name)
    if any(not key or "=" in key for key in fields["environment"]):
        raise BadDescription("description.environment: variable names must not be empty or contain '='")
    fields["cores"] = _parse_positive_integer(body.get("cores", 1), "cores", CORES_LIMIT)
    fields["memory_mb"] = _parse_positive_integer(body.get("memory_mb", 1024), "memory_mb", MEMORY_LIMIT_MB)
    fields["supervise"] = body.get("supervise", False)
    if not isinstance(fields["supervise"], bool):
        raise BadDescription("description.supervise: must be true or false")
    return fields


def _parse_native_engine_flag(body: Mapping[str, Json]) -> dict[str, str]:
    """Return the property for the field `native`."""
    if not _decode_field(bool, body.get("native", False), "native"):
        return {}
    if body["kind"] == "command":
        raise BadDescription("description.native: requires the kind jvm or python")
    return {native_engine.PROPERTY: "true"}


def _parse_uploads(value: Json) -> tuple[Upload, ...]:
    uploads = _decode_field(tuple[Upload, ...], value, "uploads")
    problem = upload_rules.validate_uploads(uploads)
    if problem:
        raise BadDescription(f"description.uploads: {problem}")
    return uploads


def _parse_resource_amounts(properties: Mapping[str, str]) -> Mapping[str, int]:
    try:
        return parse_driver_resources(properties)
    except ValueError as error:
        raise BadDescription(f"description.properties: {error}") from None


def _parse_job_options(body: Mapping[str, Json]) -> dict[str, Any]:
    return {name: _decode_field(expected, body[name], name) for name, expected in job_options.TYPES.items() if body.get(name) is not None}


def _decode_field(expected: type[T], value: Json, name: str) -> T:
    try:
        return codec.decode(expected, value)
    except codec.CodecError as error:
        raise BadDescription(f"description.{name}: {error}") from None


def parse_string_list(value: Json, name: str) -> tuple[str, ...]:
    """Return the strings of the field `name`. Raises BadDescription."""
    if not isinstance(value, list):
        raise BadDescription(f"description.{name}: must be a list of strings")
    return tuple(_parse_text(item, f"{name}[{index}]") for index, item in enumerate(value))


def _parse_string_map(value: Json, name: str) -> dict[str, str]:
    if not isinstance(value, dict):
        raise BadDescription(f"description.{name}: must be a map of strings")
    return {_parse_text(key, f"{name}: a key"): _parse_text(item, f"{name}: a value") for key, item in value.items()}


def _parse_text(value: Json, name: str) -> str:
    if not isinstance(value, str):
        raise BadDescription(f"description.{name}: must be a string")
    if "\0" in value:
        raise BadDescription(f"description.{name}: must not contain a NUL byte")
    return value


def _parse_positive_integer(value: Json, name: str, limit: int) -> int:
    if type(value) is not int or not 1 <= value <= limit:
        raise BadDescription(f"description.{name}: must be an integer from 1 to {limit}")
    return value
