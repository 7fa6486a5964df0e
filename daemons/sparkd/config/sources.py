"""Read all configuration sources, parse each key and collect all errors. loader.py builds the settings from the result."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from ..shared.secret_keys import Secret, is_redacted_name, is_secret, redact
from . import files
from . import values as v
from .key import Field
from .keys import BY_NAME, OURS, Key, Role, find_key, keys_for_role
from .limits import ProcessLimits
from .security_keys import AUTH_SECRET, find_auth_conflicts

MASKED = files.MASKED
OF_A_JVM = "not applicable, because the daemons do not run on a JVM"


class ConfigError(Exception):
    """The configuration is invalid. The message has one line per problem, with the key, its value, its source and the allowed values."""

    def __init__(self, problems: Sequence[str]) -> None:
        super().__init__("\n".join(problems))
        self.problems = tuple(problems)


@dataclass(frozen=True, slots=True)
class Setting:
    """The value of one key. `text` is the unparsed value, and `source` is where it was set, or "default"."""

    key: Key
    text: str
    value: Any
    source: str

    @property
    def is_explicit(self) -> bool:
        """Whether the value was set explicitly."""
        return self.source != "default"

    @property
    def display_value(self) -> str:
        """The effective value for display, with secrets masked."""
        if self.key.secret and self.text:
            return MASKED
        return _mask_secrets(self.key.name, self.text) or (self.key.shown if not self.is_explicit else "")


@dataclass(slots=True)
class ParsedConfig:
    """A daemon's parsed configuration, with the errors (`problems`) and warnings (`notes`) found so far."""

    role: Role
    settings: dict[str, Setting]
    environ: dict[str, str]
    arguments: list[str]
    notes: list[str]
    problems: list[str] = field(default_factory=list)
    unprotected: list[InvalidValue] = field(default_factory=list)  # Warnings about security keys that have no effect.
    missing: list[InvalidValue] = field(default_factory=list)  # Warnings about other unsupported keys.
    without_effect: list[str] = field(default_factory=list)  # Keys that were set but do not apply to sparkd.
    limits: ProcessLimits = field(default_factory=ProcessLimits)  # The umask and resource limits after spark-env.sh.

    def parsed_value(self, name: str) -> Any:
        """Return a key's parsed value, or None if it is unset and has no default."""
        return self.settings[name].value

    def settings_class_arguments(self, owner: type) -> dict[str, Any]:
        """Return the values of the keys that name a `Field` of `owner`, by field name. Unset and invalid values are omitted."""
        return {
            target.name: setting.value
            for setting in self.settings.values()
            if isinstance(target := setting.key.default, Field) and target.owner is owner and setting.value is not None
        }

    def is_set_explicitly(self, name: str) -> bool:
        """Return whether the key was set explicitly."""
        return self.settings[name].is_explicit

    def record_error(self, name: str, allowed: str) -> None:
        """Record an error for a key whose value was parsed but cannot be used."""
        setting = self.settings[name]
        self.problems.append(invalid_value_message(name, setting.display_value, setting.source, allowed))

    def warn_invalid_value(self, name: str, allowed: str) -> None:
        """Record a warning that the value of `name` is invalid and is ignored. Unlike `record_error`, this does not prevent startup."""
        setting = self.settings[name]
        self.notes.append(f"{name} = {setting.display_value!r} (from {setting.source}) has no effect; allowed: {allowed}")

    def raise_if_invalid(self) -> None:
        """Raise ConfigError if any error was recorded."""
        if self.problems:
            raise ConfigError(self.problems)

    def sources_by_key(self) -> dict[str, str]:
        """Return each key's source."""
        return {name: setting.source for name, setting in self.settings.items()}


class InvalidValue(str):
    """An error message about a rejected value, with its parts available as attributes."""

    __slots__ = ("allowed", "name", "source", "text")

    name: str
    text: str
    source: str
    allowed: str


def _mask_secrets(name: str, text: str) -> str:
    """Return a value for display, with secrets masked."""
    return MASKED if text and is_secret(name, text) else redact(text, MASKED)


def invalid_value_message(name: str, text: str, source: str, allowed: str) -> InvalidValue:
    """Return the error message for a rejected value."""
    line = InvalidValue(f"{name} = {_mask_secrets(name, text)!r} (from {source}): {allowed}")
    line.name, line.text, line.source, line.allowed = name, text, source, allowed
    return line


def _parse_flags(role: Role, argv: Sequence[str]) -> tuple[dict[str, tuple[str, str]], str, list[str]]:
    """Parse argv. Return key -> (text, flag), the properties file, and the positional arguments. Raises ConfigError."""
    known = {flag: key.name for key in keys_for_role(role) for flag in key.flags}
    found: dict[str, tuple[str, str]] = {}
    properties, rest = "", []
    words = iter(argv)
    for word in words:
        flag, equals, value = word.partition("=") if word.startswith("--") else (word, "", "")
        if not word.startswith("-"):
            rest.append(word)
            continue
        if flag not in known and flag != "--properties-file":
            raise ConfigError([f"{flag}: sparkd {role} has no such flag; valid flags are {', '.join([*known, '--properties-file'])}"])
        if not equals:
            try:
                value = next(words)
            except StopIteration:
                raise ConfigError([f"{flag}: this flag requires a value"]) from None
        if flag == "--properties-file":
            properties = value
        else:
            found[known[flag]] = (value, f"flag {flag}")
    return found, properties, rest


def read_spark_properties(given: str, environ: Mapping[str, str]) -> tuple[dict[str, str], str]:
    """Return the spark.* properties and the path of the file `given`, by default spark-defaults.conf. Raises files.FileProblem."""
    folder = files.conf_dir(environ)
    path = Path(given) if given else (folder / "spark-defaults.conf" if folder else None)
    if path is None or (not given and not path.is_file()):
        return {}, ""
    try:
        found = files.parse_properties(files.read_config_text(path))
    except ValueError as error:
        raise files.FileProblem(f"{path}: {error}") from None
    return {key: value for key, value in found.items() if key.startswith("spark.")}, str(path)


Layer = Mapping[str, tuple[str, str]]  # One configuration source, as key name -> (text, source).


def _rename_deprecated_keys(properties: Mapping[str, tuple[str, str]]) -> dict[str, tuple[str, str]]:
    """Replace former key names with current names. If a layer has both, the current name takes precedence."""
    found: dict[str, tuple[str, str]] = {}
    for name, (text, source) in properties.items():
        key = BY_NAME.get(name)
        if key and name != key.name:
            found.setdefault(key.name, (text, f"{source}, under its old name {name}"))
        else:
            found[name] = (text, source)
    return found


def _expand_references(text: str, layers: Sequence[Layer], environ: Mapping[str, str]) -> str:
    """Expand ${env:NAME} and ${spark.key}, and leave undefined references unchanged (org.apache.spark.internal.config.ConfigReader)."""

    def expand_reference(match: re.Match[str]) -> str:
        prefix, name = match[1] or "", match[2]
        if prefix == "env:":
            return environ.get(name, match[0])
        return next((layer[name][0] for layer in layers if name in layer), match[0]) if not prefix else match[0]

    expanded = re.sub(r"\$\{(env:|system:)?([^}]*)\}", expand_reference, text)
    return Secret(expanded) if isinstance(text, Secret) else expanded


def read_daemon_config(role: Role, argv: Sequence[str], environ: Mapping[str, str]) -> ParsedConfig:
    """Read all sources, parse the daemon's keys and collect invalid values. Raises ConfigError if a source cannot be read."""
    flags, given, arguments = _parse_flags(role, argv)
    notes: list[str] = []
    try:
        env, limits = files.source_spark_env(environ, told=notes.append)
        layers: list[Layer] = [flags]
        for name in (f"SPARK_{role.upper()}_OPTS", "SPARK_DAEMON_JAVA_OPTS"):
            properties, others = files.parse_java_options(env.get(name, ""), name)
            layers.append(properties)
            # A word that is not an option may be the rest of an unquoted secret.
            notes += [f"{word.split('=')[0] if word.startswith('-') else 'a word'} in {name}: {OF_A_JVM}" for word in others]
        layers.append(
            {
                key.name: (env[key.environment_variable()], "environment")
                for key in keys_for_role(role)
                if env.get(key.environment_variable())
            }
        )
        defaults, where = read_spark_properties(given, env)
        layers.append({key: (text, where) for key, text in defaults.items()})
    except files.FileProblem as error:
        raise ConfigError([str(error)]) from None
    found = parse_config_layers(role, layers, env)
    found.arguments, found.notes, found.limits = arguments, [*notes, *found.notes], limits
    if not role_takes_arguments(role) and arguments:
        found.problems.append(f"{arguments[0]!r}: sparkd {role} takes flags only")
    return found


def parse_config_layers(role: Role, layers: Sequence[Layer], env: Mapping[str, str]) -> ParsedConfig:
    """Parse and validate a daemon's keys, and collect the errors. Earlier layers take precedence over later layers."""
    layers = [_rename_deprecated_keys(layer) for layer in layers]
    found = ParsedConfig(role, {}, dict(env), [], [])
    _parse_known_keys(found, layers)
    _parse_wildcard_and_unknown_keys(found, layers)
    rejected = dict(find_auth_conflicts({name: setting.text for name, setting in found.settings.items()}))
    for name, reason in rejected.items():
        found.record_error(name, reason)
    for name, setting in found.settings.items():
        if setting.is_explicit and name not in rejected and not _is_meant_for_applications(name, setting.key, layers):
            _record_ignored_key(found, name, setting)
    return found


def _parse_known_keys(found: ParsedConfig, layers: Sequence[Layer]) -> None:
    """Parse each key in this daemon's table, from the first layer that sets it or from its default."""
    for key in keys_for_role(found.role):
        if key.name.endswith("*"):
            continue
        text, source = next((layer[key.name] for layer in layers if key.name in layer), (key.default, "default"))
        if source != "default" and key.name != AUTH_SECRET:  # Spark does not expand references in the secret.
            text = _expand_references(text, layers, found.environ)
        _parse_and_store_setting(found, key, key.name, text, source)
        _warn_about_precedence(found, key, layers)


def _parse_wildcard_and_unknown_keys(found: ParsedConfig, layers: Sequence[Layer]) -> None:
    """Handle the properties that `_parse_known_keys` has left, in order of their names."""
    names = {name for layer in layers for name in layer}
    for name in sorted(names - found.settings.keys()):
        text, source = next(layer[name] for layer in layers if name in layer)
        _parse_wildcard_or_unknown_key(found, name, text, source)


def _is_meant_for_applications(name: str, key: Key, layers: Sequence[Layer]) -> bool:
    """Return whether a key that applications also read is set only in the properties file. Security keys never qualify."""
    *overrides, properties_file = layers
    return key.shared and not key.protects and name in properties_file and not any(name in layer for layer in overrides)


def _warn_about_precedence(found: ParsedConfig, key: Key, layers: Sequence[Layer]) -> None:
    """Warn if a flag or environment variable overrides a property, because Apache's daemons use the opposite precedence."""
    values = [layer[key.name] for layer in layers if key.name in layer]
    if key.is_environment or len(values) < 2 or not _is_flag_or_environment(values[0][1]):
        return
    text, source = next(((text, source) for text, source in values if not _is_flag_or_environment(source)), ("", ""))
    if source and text.strip() != values[0][0].strip():
        first, where, text = _mask_secrets(key.name, values[0][0]), values[0][1], _mask_secrets(key.name, text)
        found.notes.append(f"{key.name} = {first!r} (from {where}) takes precedence; Apache's daemons would use {text!r} (from {source})")


def _is_flag_or_environment(source: str) -> bool:
    """Return whether a source is a flag or the environment rather than a property."""
    return source == "environment" or source.startswith("flag ")


def _record_ignored_key(found: ParsedConfig, name: str, setting: Setting) -> None:
    """Record a key that is set but has no effect in sparkd. The warning omits the value, which may be a secret."""
    key, text = setting.key, setting.text.strip().lower()
    if key.state == "warned" and text not in key.harmless:
        found.notes.append(f"{name} (from {setting.source}) has no effect: {key.why}")
        category = found.unprotected if key.protects else found.missing
        category.append(invalid_value_message(name, MASKED if key.secret else setting.text, setting.source, key.why))
    elif key.state == "not applicable" and text not in ("", key.default.lower()):
        found.without_effect.append(name)


def role_takes_arguments(role: Role) -> bool:
    """Return whether a daemon takes positional arguments. Only the worker does, for its master URL."""
    return role == "worker"


def _parse_and_store_setting(found: ParsedConfig, key: Key, name: str, text: str, source: str) -> None:
    """Parse and validate one value, and store the setting in `found`."""
    if name != key.name and is_redacted_name(name):  # A wildcard key can match a secret, such as spark.ssl.keyPassword.
        key = replace(key, secret=True)
    value: object = None
    if key.state == "refused":
        if source != "default" and text.strip().lower() not in key.harmless:
            found.problems.append(invalid_value_message(name, text, source, f"not supported: {key.why}"))
    elif name == "spark.deploy.recoveryMode" and text.strip().upper() == "ROCKSDB":
        fix = "use FILESYSTEM with the same spark.deploy.recoveryDirectory, or ZOOKEEPER for masters on several hosts"
        found.problems.append(invalid_value_message(name, text, source, f"sparkd does not support RocksDB: {fix}"))
    elif key.state == "honoured" and (text.strip() or source != "default"):
        if not text.strip() and key.parse not in (v.parse_single_line, v.parse_comma_list, v.parse_regexes):
            text = key.default  # An empty value is treated as unset.
        if text.strip():
            try:
                value = key.parse(text)
            except ValueError as error:
                shown = MASKED if key.secret else text
                found.problems.append(invalid_value_message(name, shown, source, f"not valid; allowed: {error}"))
    found.settings[name] = Setting(key, text, value, source)


def _parse_wildcard_or_unknown_key(found: ParsedConfig, name: str, text: str, source: str) -> None:
    """Handle a property whose name is not in this daemon's table of keys.

    Parse it if it matches a wildcard key, reject it if it is a typo, and warn if it is a JVM property.
    """
    key = find_key(name)
    if key is not None:
        if found.role in key.roles:
            _parse_and_store_setting(found, key, name, text, source)
    elif name.startswith(OURS):
        from difflib import get_close_matches

        variable = name.upper().replace(".", "_")
        near = [variable] if variable in BY_NAME else get_close_matches(name, BY_NAME, 1, 0.85)
        hint = f"did you mean {near[0]}?" if near else "docs/reference/configuration.md and `sparkd config` list all keys"
        found.problems.append(invalid_value_message(name, text, source, f"no such key; {hint}"))
    elif not name.startswith("spark."):
        found.notes.append(f"-D{name} in {source}: {OF_A_JVM}")
