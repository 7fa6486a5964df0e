"""Record and check the signatures of sparkd's public modules.

Run this file with `.venv/bin/python` to record a release in released-signatures.txt. An incompatible release is not recorded.
Each line is a name, followed by its parameters if it is callable. An optional parameter ends with "=".
"""

import inspect
import re
import sys
from functools import reduce
from importlib import import_module
from inspect import Parameter
from pathlib import Path
from types import GenericAlias

SNAPSHOT = Path(__file__).with_name("released-signatures.txt")
PAGE = Path(__file__).resolve().parents[3] / "docs/reference/python-api.md"
PROTOCOLS = ("__enter__", "__exit__", "__aenter__", "__aexit__", "__iter__", "__call__")


def parameters(value):
    """Return the parameters of a callable, such as "(a, b=, *, c=)". Return "" if the value declares no parameters of its own."""
    if isinstance(value, GenericAlias):  # Newer Pythons report the parameters of tuple for an alias such as tuple[str, int].
        return ""
    try:
        found = inspect.signature(value).parameters.values()
    except TypeError, ValueError:
        return ""
    plain = [Parameter(one.name, one.kind, default=one.empty if one.default is one.empty else 0) for one in found]
    return str(inspect.Signature(plain)).replace("=0", "=").replace("(*args, **kwargs)", "")


def describe(name, value):
    """Yield the line of a value, and the lines of its methods and properties if it is a class."""
    yield name + parameters(value)
    for base in value.__mro__ if inspect.isclass(value) else ():
        # The constructor's line already has the fields.
        for member in vars(base).keys() - inspect.get_annotations(base).keys() if base.__module__.startswith("sparkd") else ():
            if not member.startswith("_") or member in PROTOCOLS:
                yield f"{name}.{member}{parameters(getattr(value, member))}"


def current():
    """Yield the lines of all names that the public modules define or export, or that the manual lists for them."""
    for path, row in re.findall(r"(?m)^\| `(sparkd[\w.]+)` (.*)", PAGE.read_text()):
        module = import_module(path)
        defined = re.findall(r"(?m)^(?:class |def |async def |(?=\w+(?:: .+)? = ))([A-Za-z]\w*)", inspect.getsource(module))
        for name in {*defined, *getattr(module, "__all__", ()), *re.findall(r"`(\w+)`", row)} & vars(module).keys():
            yield from describe(f"{path}:{name}", getattr(module, name))


def compatible(released, now):
    """Return whether each call that the parameters `released` accept has the same meaning with the parameters `now`."""
    if not (released and now):
        return released == now
    old, new = (inspect.signature(eval(f"lambda {text[1:-1].replace('=', '=0')}: 0")).parameters for text in (released, now))  # noqa: S307
    for position, (name, one) in enumerate(old.items()):
        widened = one.POSITIONAL_OR_KEYWORD if one.kind in (one.POSITIONAL_ONLY, one.KEYWORD_ONLY) else one.kind
        if name not in new or new[name].kind not in (one.kind, widened):
            return False
        if one.kind < one.KEYWORD_ONLY and list(new).index(name) != position:
            return False
    return _required(new) <= _required(old)


def _required(found):
    return {name for name, one in found.items() if one.default is one.empty and one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD)}


def violations(lines):
    """Yield a message for each line with which the current code is incompatible."""
    for line in lines:
        path, name, released = re.fullmatch(r"(.+):([\w.]+)(.*)", line).groups()
        try:
            now = parameters(reduce(getattr, name.split("."), import_module(path)))
        except AttributeError:
            yield f"{line} was removed"
            continue
        if not compatible(released, now):
            yield f"{line} is now {name}{now}"


if __name__ == "__main__":
    recorded = SNAPSHOT.read_text().splitlines()
    if problems := list(violations(recorded)):
        sys.exit("\n".join(["Nothing was recorded. Restore these signatures first:", *problems]))
    newest = {line.partition("(")[0]: line for line in (*recorded, *current())}
    SNAPSHOT.write_text("\n".join(sorted(newest.values())) + "\n")
