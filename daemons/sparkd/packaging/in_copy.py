"""A build backend that runs setuptools in a temporary copy, so that build/ and sparkd.egg-info do not end up in the source tree."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from setuptools import build_meta


@contextmanager
def _enter_temporary_copy() -> Iterator[None]:
    source = Path.cwd()
    with tempfile.TemporaryDirectory() as folder:
        ignored = shutil.ignore_patterns("build", "*.egg-info", "__pycache__")
        os.chdir(shutil.copytree(source, Path(folder, source.name), ignore=ignored))
        if (license_file := source.parent.parent / "LICENSE").is_file():  # The source distribution already has its own copy.
            shutil.copy(license_file, "LICENSE")
        try:
            yield
        finally:
            os.chdir(source)


def build_wheel(wheel_directory: str, config_settings: Any = None, metadata_directory: str | None = None) -> str:
    """Build the wheel and return its file name."""
    with _enter_temporary_copy():
        return str(build_meta.build_wheel(wheel_directory, config_settings, metadata_directory))


def build_sdist(sdist_directory: str, config_settings: Any = None) -> str:
    """Build the source distribution and return its file name."""
    with _enter_temporary_copy():
        return str(build_meta.build_sdist(sdist_directory, config_settings))


def build_editable(wheel_directory: str, config_settings: Any = None, metadata_directory: str | None = None) -> str:
    """Build an editable wheel. This runs in the source tree and leaves sparkd.egg-info there."""
    return str(build_meta.build_editable(wheel_directory, config_settings, metadata_directory))
