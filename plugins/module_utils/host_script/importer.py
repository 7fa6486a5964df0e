"""Run a program whose modules are embedded in this script as text."""

from __future__ import annotations

import runpy
import sys
from collections.abc import Mapping
from importlib.abc import InspectLoader, MetaPathFinder
from importlib.machinery import ModuleSpec
from importlib.util import spec_from_loader
from types import CodeType


class EmbeddedImporter(MetaPathFinder, InspectLoader):
    """Imports modules from a mapping of full names to source code. Their parent packages are empty."""

    def __init__(self, sources: Mapping[str, str]) -> None:
        self._sources = sources

    def find_spec(self, fullname: str, path: object, target: object = None) -> ModuleSpec | None:  # noqa: ARG002
        """Return the specification of an embedded module or package, or None for any other name."""
        if fullname in self._sources or self.is_package(fullname):
            return spec_from_loader(fullname, self)
        return None

    def is_package(self, fullname: str) -> bool:
        """Return whether the name is a parent of an embedded module."""
        return any(name.startswith(f"{fullname}.") for name in self._sources)

    def get_source(self, fullname: str) -> str:
        """Return a module's source code."""
        return self._sources.get(fullname, "")

    def get_code(self, fullname: str) -> CodeType:
        """Compile a module under its name, which then appears in tracebacks."""
        return compile(self.get_source(fullname), fullname, "exec", dont_inherit=True)


def run_main_module(name: str, sources: Mapping[str, str]) -> None:
    """Run an embedded module as `python -m` does. The embedded modules take precedence over installed modules."""
    sys.meta_path.insert(0, EmbeddedImporter(sources))
    runpy.run_module(name, run_name="__main__")
