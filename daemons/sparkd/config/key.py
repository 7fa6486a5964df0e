"""The definition of a configuration key: its names, its default, and how the daemons treat it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Literal

from ..shared import byte_sizes
from . import values as v

Role = Literal["master", "worker"]
#: honoured: the key works as in Spark. refused: a daemon does not start if the key is set. warned: a daemon starts, and logs that the key
#: has no effect. not applicable: the key is ignored, and no functionality is lost.
State = Literal["honoured", "refused", "warned", "not applicable"]
#: How sparkd's support for a key compares with Apache's daemons.
Compared = Literal["as Apache's", "better", "refused", "warned about"]


class Field(str):
    """A key's default, read from the field of a settings class. `ParsedConfig.settings_class_arguments` fills in that field.

    The default is displayed with `unit`: "s" for a field in seconds, "k" or "m" for a field in bytes.
    """

    __slots__ = ("name", "owner")

    name: str
    owner: type

    def __new__(cls, owner: Any, name: str, unit: str = "") -> Field:
        """Return the field's default as a user would write it."""
        default = owner.__dataclass_fields__[name].default
        if isinstance(default, bool):
            default = str(default).lower()
        elif isinstance(default, int | float):
            default = f"{default / (byte_sizes.parse_size(f'1{unit}') if unit in ('k', 'm') else 1):.15g}{unit}"
        self = super().__new__(cls, default or "")
        self.owner, self.name = owner, name
        return self


@dataclass(frozen=True, slots=True)
class Key:
    """A configuration key.

    name      The property name, or the environment variable if there is no property. A trailing * matches any suffix.
    why       The description, or the reason why the key is not supported. It appears in the reference and in messages.
    default   The default as a user would write it, or a `Field`. If the default is computed, `shown` describes it.
    env       An environment variable that also sets the key. `flags` lists equivalent command-line flags.
    old       Former names that are still accepted.
    harmless  Values of a refused or warned key that are accepted silently, because they leave the feature off.
    shared    Applications also read the key, so setting it in a properties file causes no warning.
    protects  The key is a security setting, so users must always be warned that it has no effect.
    """

    name: str
    why: str
    default: str = ""
    parse: v.Parser = v.parse_single_line
    roles: tuple[Role, ...] = ("master", "worker")
    state: State = "honoured"
    env: str = ""
    flags: tuple[str, ...] = ()
    old: tuple[str, ...] = ()
    harmless: tuple[str, ...] = ()
    shown: str = ""
    secret: bool = False
    shared: bool = False
    protects: bool = False
    better: str = ""  # For a supported key: how sparkd improves on the behaviour of Apache's daemons.
    same: bool = False  # True if Apache's daemons also ignore the key, or use it only together with another key.

    @property
    def comparison_with_apache(self) -> Compared:
        """How sparkd compares with Apache's daemons for this key. The result is also "better" if only Apache's daemons need the key."""
        if self.state == "refused":
            return "refused"
        if self.state == "warned":
            return "warned about"
        return "as Apache's" if self.same or (self.state == "honoured" and not self.better) else "better"

    @property
    def is_environment(self) -> bool:
        """Whether the key is an environment variable rather than a property."""
        return "." not in self.name

    def property_names(self) -> tuple[str, ...]:
        """Return the property names that set the key, starting with the current name."""
        return () if self.is_environment else (self.name, *self.old)

    def environment_variable(self) -> str:
        """Return the environment variable that sets the key, or "" if there is none."""
        return self.name if self.is_environment else self.env


M: tuple[Role, ...] = ("master",)
W: tuple[Role, ...] = ("worker",)


def not_applicable_key(
    name: str, why: str, default: str = "", roles: tuple[Role, ...] = ("master", "worker"), *, shared: bool = False, same: bool = False
) -> Key:
    """Return a key that does not apply to sparkd and is ignored."""
    return Key(name, why, default, roles=roles, state="not applicable", shared=shared, same=same)


def rejected_key(
    name: str, why: str, default: str = "", harmless: tuple[str, ...] = ("", "false"), roles: tuple[Role, ...] = ("master", "worker")
) -> Key:
    """Return an unsupported key that prevents a daemon from starting."""
    return Key(name, why, default, roles=roles, state="refused", harmless=harmless)


def warning_only_key(
    name: str,
    why: str,
    default: str = "",
    harmless: tuple[str, ...] = ("", "false"),
    roles: tuple[Role, ...] = ("master", "worker"),
    *,
    shared: bool = False,
    protects: bool = False,
) -> Key:
    """Return an unsupported key that only causes a warning."""
    return Key(name, why, default, roles=roles, state="warned", harmless=harmless, shared=shared, protects=protects)
