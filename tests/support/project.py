"""Where the project is, what its roles declare, and its scripts as modules."""

from __future__ import annotations

import functools
import importlib.machinery
import importlib.util
import sys
from pathlib import Path
from types import ModuleType

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[2]


@functools.cache
def specified() -> frozenset[str]:
    """Return every variable of every role's argument_specs."""
    names: set[str] = set()
    for path in (ROOT / "roles").glob("*/meta/argument_specs.yml"):
        for entry in yaml.safe_load(path.read_text())["argument_specs"].values():
            names |= set(entry.get("options") or {})
    return frozenset(names)


def require_controller_python() -> None:
    """Skip the current test in `make unit-oldest`. Call this function before a daemon's test imports the controller's code."""
    if sys.version_info < (3, 15):
        pytest.skip("not applicable: the controller's code needs Python 3.15")


def script(name: str) -> ModuleType:
    """Return a program of scripts/ as a module."""
    loader = importlib.machinery.SourceFileLoader(name.replace("-", "_") + "_script", str(ROOT / "scripts" / name))
    spec = importlib.util.spec_from_loader(loader.name, loader)
    assert spec is not None
    module = importlib.util.module_from_spec(spec)
    sys.modules[loader.name] = module  # dataclasses look their module up there
    loader.exec_module(module)
    return module


def as_ansible(module: str) -> str:
    """Return a program that runs a module as Ansible does on a host, with its arguments on standard input."""
    return f"""
import runpy, sys
sys.path.insert(0, {str(ROOT / "collections")!r})
from ansible.module_utils import basic
basic._ANSIBLE_PROFILE, basic._ANSIBLE_ARGS = "legacy", sys.stdin.buffer.read()
runpy.run_path({str(ROOT / "plugins/modules" / f"{module}.py")!r}, run_name="__main__")
"""
