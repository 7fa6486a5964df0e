"""Converts typed dataclasses to JSON and back, for messages and records. Enforces size limits, and errors name the invalid field.

Decoding never evaluates input and accepts only the declared types. It ignores unknown fields, so that an older daemon can read data from
a newer daemon. Encoding omits a field when both its value and its default are empty (None, "", no items).
A field with the metadata {"stored": False} is never encoded.

Stored by 0.7.0 or earlier: records without the fields that were added later. A missing field gets its default.
"""

from __future__ import annotations

import base64
import binascii
import dataclasses
import functools
import types
import typing
from collections.abc import Callable, Iterable, Mapping, Sequence
from enum import Enum
from typing import Any, Literal, TypeVar, Union, cast

from .values import Json

T = TypeVar("T")

#: Maximum characters in one string, including a base64 payload. The record and frame limits are similar or lower.
MAX_TEXT = 8 * 1024 * 1024
#: Maximum items in one list or object.
MAX_ITEMS = 100_000
#: Maximum nesting depth of values without a declared type (object, Any).
MAX_DEPTH = 16
_INT_LIMIT = 2**63

_Decoder = Callable[[Any], Any]
_Encoder = Callable[[Any], Json]


class CodecError(ValueError):
    """A value does not match its field's type. The message includes the field's path: worker.cores: 'x' is not an integer."""

    def __init__(self, why: str) -> None:
        super().__init__(why)
        self.why = why
        self.path: list[str] = []

    def __str__(self) -> str:
        """Return the field's path and the reason."""
        location = "".join(reversed(self.path)).lstrip(".")
        return f"{location}: {self.why}" if location else self.why

    def prepend_field_path(self, part: str) -> CodecError:
        """Prepend an enclosing field or index to the path, and return self."""
        self.path.append(part)
        return self


def _format_value_for_error(value: object) -> str:
    """Describe a value for an error message. The result is truncated, because the input is untrusted and may be huge."""
    if value is None or isinstance(value, bool | int | float):
        text = repr(value)
    elif isinstance(value, str):
        text = repr(value[:40]) + ("..." if len(value) > 40 else "")
    else:
        text = f"a JSON {type(value).__name__}"
    return text[:60]


def encode(value: object) -> Json:
    """Convert a dataclass, or a container of dataclasses, to JSON values. Raises CodecError for unsupported types."""
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return _build_dataclass_encoder(type(value))(value)
    if isinstance(value, list | tuple):
        return [encode(item) for item in value]
    if isinstance(value, Mapping):
        return {str(key): encode(item) for key, item in value.items()}
    return _encode_scalar(value)


def decode(cls: type[T], data: object) -> T:
    """Convert JSON values to an instance of `cls`. Raises CodecError."""
    return cast(T, _get_cached_decoder(cls)(data))


def prebuild_codecs(*kinds: type) -> None:
    """Build the codecs of these dataclasses before their first use. This takes 10 ms for a master's records, and more on a busy host."""
    for cls in kinds:
        _get_cached_decoder(cls)
        _build_dataclass_encoder(cls)


# --- encoding


def _encode_scalar(value: object) -> Json:
    if isinstance(value, bytes):
        return base64.b64encode(value).decode("ascii")
    if isinstance(value, Enum):
        return value.value
    if value is None or isinstance(value, str | int | float | bool):
        return value
    raise CodecError(f"{type(value).__name__} cannot be written as JSON")


def _encode_unchanged(value: Any) -> Json:
    return value


@functools.cache
def _build_dataclass_encoder(cls: type) -> _Encoder:
    hints = typing.get_type_hints(cls)
    plan: list[tuple[str, _Encoder | None, bool]] = []
    for item in dataclasses.fields(cls):
        if not item.metadata.get("stored", True):
            continue
        plan.append((item.name, _build_type_encoder(hints[item.name]), _has_empty_default(item)))

    def encode_dataclass(value: Any) -> Json:
        result: dict[str, Json] = {}
        for name, encoder, droppable in plan:
            content = getattr(value, name)
            if droppable and (content is None or (content.__class__ in _CONTAINERS and not content)):
                continue
            result[name] = content if encoder is None else encoder(content)
        return result

    return encode_dataclass


_CONTAINERS = frozenset((str, tuple, list, dict, bytes, types.MappingProxyType))


def _has_empty_default(item: dataclasses.Field[Any]) -> bool:
    if item.default_factory is not dataclasses.MISSING:
        return item.default_factory in (dict, list, tuple)
    return item.default is None or item.default == "" or item.default == b"" or item.default == ()


def _build_type_encoder(tp: Any) -> _Encoder | None:
    """Return the encoder for a type, or None if its values need no conversion."""
    if tp in (str, int, float, bool, type(None)) or typing.get_origin(tp) is Literal:
        return None
    if isinstance(tp, type) and dataclasses.is_dataclass(tp):
        return lambda value: _build_dataclass_encoder(tp)(value)
    if isinstance(tp, type) and issubclass(tp, Enum):
        return lambda value: value.value
    if tp is bytes:
        return _encode_scalar
    origin, arguments = typing.get_origin(tp), typing.get_args(tp)
    if origin in (Union, types.UnionType):
        inner = [part for part in arguments if part is not type(None)]
        if len(inner) == 1:
            single = _build_type_encoder(inner[0])
            return None if single is None else lambda value: None if value is None else single(value)
        return encode
    if origin in (tuple, list, Sequence) and arguments and (len(arguments) == 1 or arguments[1] is Ellipsis):
        each = _build_type_encoder(arguments[0])
        return list if each is None else lambda value: [each(item) for item in value]
    if origin in (dict, Mapping):
        content = _build_type_encoder(arguments[1])
        if content is None:
            return lambda value: {str(key): item for key, item in value.items()}
        return lambda value: {str(key): content(item) for key, item in value.items()}
    return encode


# --- decoding


def _get_cached_decoder(tp: Any) -> _Decoder:
    return _build_type_decoder(tp)


@functools.cache
def _build_type_decoder(tp: Any) -> _Decoder:
    if isinstance(tp, type) and dataclasses.is_dataclass(tp):
        return _build_dataclass_decoder(tp)
    simple = _SIMPLE.get(tp)
    if simple is not None:
        return simple
    if isinstance(tp, type) and issubclass(tp, Enum):
        return _build_enum_decoder(tp)
    origin, arguments = typing.get_origin(tp), typing.get_args(tp)
    if origin is Literal:
        return _build_literal_decoder(arguments)
    if origin in (Union, types.UnionType):
        return _build_union_decoder(arguments)
    if origin in (tuple, list, Sequence):
        return _build_sequence_decoder(origin, arguments)
    if origin in (dict, Mapping):
        return _build_mapping_decoder(arguments)
    raise TypeError(f"the codec does not support the type {tp!r}")


def _decode_string(value: Any) -> str:
    if not isinstance(value, str):
        raise CodecError(f"{_format_value_for_error(value)} is not a string")
    if len(value) > MAX_TEXT:
        raise CodecError(f"a string of {len(value)} characters exceeds the limit of {MAX_TEXT}")
    return value


def _decode_integer(value: Any) -> int:
    if value.__class__ is not int:
        raise CodecError(f"{_format_value_for_error(value)} is not an integer")
    if not -_INT_LIMIT <= value < _INT_LIMIT:
        raise CodecError("the integer does not fit in 64 bits")
    return int(value)


def _decode_float(value: Any) -> float:
    if value.__class__ is int and -_INT_LIMIT <= value < _INT_LIMIT:
        return float(value)
    if value.__class__ is not float or value != value or value in (float("inf"), float("-inf")):
        raise CodecError(f"{_format_value_for_error(value)} is not a number")
    return float(value)


def _decode_boolean(value: Any) -> bool:
    if value is not True and value is not False:
        raise CodecError(f"{_format_value_for_error(value)} is not a boolean")
    return bool(value)


def _decode_null(value: Any) -> None:
    if value is not None:
        raise CodecError(f"{_format_value_for_error(value)} is not null")


def _decode_base64(value: Any) -> bytes:
    try:
        return base64.b64decode(_decode_string(value), validate=True)
    except (binascii.Error, ValueError) as error:
        if isinstance(error, CodecError):
            raise
        raise CodecError(f"not base64: {error}") from None


def _decode_untyped_json(value: Any, depth: int = MAX_DEPTH) -> Json:
    """Validate an untyped JSON value against the size and depth limits."""
    if depth == 0:
        raise CodecError(f"nested deeper than {MAX_DEPTH}")
    if isinstance(value, dict):
        return {_decode_string(key): _decode_untyped_json(item, depth - 1) for key, item in _check_item_limit(value).items()}
    if isinstance(value, list):
        return [_decode_untyped_json(item, depth - 1) for item in _check_item_limit(value)]
    if isinstance(value, str):
        return _decode_string(value)
    if isinstance(value, bool) or value is None:
        return value
    return _decode_integer(value) if isinstance(value, int) else _decode_float(value)


def _check_item_limit(value: Any) -> Any:
    if len(value) > MAX_ITEMS:
        raise CodecError(f"{len(value)} items exceed the limit of {MAX_ITEMS}")
    return value


_SIMPLE: dict[Any, _Decoder] = {
    str: _decode_string,
    int: _decode_integer,
    float: _decode_float,
    bool: _decode_boolean,
    bytes: _decode_base64,
    type(None): _decode_null,
    object: _decode_untyped_json,
    Any: _decode_untyped_json,
}


def _are_valid_strings(values: Iterable[Any]) -> bool:
    """Return whether all values are strings within the length limit. This fast path avoids tracking the path of each item."""
    for value in values:  # noqa: SIM110 a generator takes twice as long
        if value.__class__ is not str or len(value) > MAX_TEXT:
            return False
    return True


def _build_enum_decoder(cls: type[Enum]) -> _Decoder:
    members = {member.value: member for member in cls}

    def decode_enum(value: Any) -> Enum:
        found = members.get(value) if isinstance(value, str | int) else None
        if found is None:
            raise CodecError(f"{_format_value_for_error(value)} is not one of {', '.join(map(str, members))}")
        return found

    return decode_enum


def _build_literal_decoder(allowed: tuple[Any, ...]) -> _Decoder:
    def decode_literal(value: Any) -> Any:
        for choice in allowed:
            if value.__class__ is choice.__class__ and value == choice:
                return choice
        raise CodecError(f"{_format_value_for_error(value)} is not one of {', '.join(map(str, allowed))}")

    return decode_literal


def _build_union_decoder(arguments: tuple[Any, ...]) -> _Decoder:
    inner = [part for part in arguments if part is not type(None)]
    nullable = len(inner) < len(arguments)
    decoders = [_build_type_decoder(part) for part in inner]

    def decode_union(value: Any) -> Any:
        if nullable and value is None:
            return None
        for decoder in decoders[:-1]:
            try:
                return decoder(value)
            except CodecError:
                continue
        return decoders[-1](value)

    return decode_union


def _build_sequence_decoder(origin: Any, arguments: tuple[Any, ...]) -> _Decoder:
    build: Callable[[Any], Any] = list if origin is list else tuple
    if origin is tuple and not (len(arguments) == 2 and arguments[1] is Ellipsis):
        parts = [_build_type_decoder(part) for part in arguments]

        def decode_fixed_tuple(value: Any) -> Any:
            if not isinstance(value, list) or len(value) != len(parts):
                raise CodecError(f"{_format_value_for_error(value)} is not a list of {len(parts)} items")
            return tuple(
                _decode_with_error_path(decoder, item, f"[{index}]") for index, (decoder, item) in enumerate(zip(parts, value, strict=True))
            )

        return decode_fixed_tuple
    each = _build_type_decoder(arguments[0])

    texts = each is _decode_string

    def decode_sequence(value: Any) -> Any:
        if not isinstance(value, list):
            raise CodecError(f"{_format_value_for_error(value)} is not a list")
        if not value or (texts and _are_valid_strings(_check_item_limit(value))):
            return build(value)
        return build([_decode_with_error_path(each, item, f"[{index}]") for index, item in enumerate(_check_item_limit(value))])

    return decode_sequence


def _decode_with_error_path(decoder: _Decoder, value: Any, location: str) -> Any:
    try:
        return decoder(value)
    except CodecError as error:
        raise error.prepend_field_path(location) from None


def _build_mapping_decoder(arguments: tuple[Any, ...]) -> _Decoder:
    key_of: Callable[[str], Any] = _decode_integer_key if arguments[0] is int else _decode_string
    each = _build_type_decoder(arguments[1])

    texts = key_of is _decode_string and each is _decode_string

    def decode_mapping(value: Any) -> Any:
        if not isinstance(value, dict):
            raise CodecError(f"{_format_value_for_error(value)} is not an object")
        if texts and _are_valid_strings(_check_item_limit(value)) and _are_valid_strings(value.values()):
            return dict(value)
        return {key_of(key): _decode_with_error_path(each, item, f".{str(key)[:40]}") for key, item in _check_item_limit(value).items()}

    return decode_mapping


def _decode_integer_key(text: str) -> int:
    if not (text.isascii() and text.lstrip("-").isdigit()) or len(text) > 19:
        raise CodecError(f"{_format_value_for_error(text)} is not an integer")
    return int(text)


def _build_dataclass_decoder(cls: type) -> _Decoder:
    hints = typing.get_type_hints(cls)
    plan: list[tuple[str, _Decoder, bool]] = []
    for item in dataclasses.fields(cls):
        if item.metadata.get("stored", True):
            required = item.default is dataclasses.MISSING and item.default_factory is dataclasses.MISSING
            plan.append((item.name, _build_type_decoder(hints[item.name]), required))

    def decode_dataclass(value: Any) -> Any:
        if not isinstance(value, dict):
            raise CodecError(f"{_format_value_for_error(value)} is not an object")
        arguments: dict[str, Any] = {}
        for name, decoder, required in plan:
            if name in value:
                try:
                    arguments[name] = decoder(value[name])
                except CodecError as error:
                    raise error.prepend_field_path(f".{name}") from None
            elif required:
                raise CodecError(f"field {name!r} is missing")
        return cls(**arguments)

    return decode_dataclass
