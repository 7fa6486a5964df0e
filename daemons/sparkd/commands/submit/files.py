"""Finds the local files that the options of `sparkd submit` name, and adds them to the job's uploads."""

from __future__ import annotations

import glob
import os
from collections.abc import Collection
from dataclasses import dataclass
from pathlib import Path

from ...client.submit_defaults import is_uri
from ...client.uploads import Uploads
from ...core.features import SPARK_COMMAND_NAMES
from ..common import print_stderr_if_open
from .options import SubmitOptions


def resolve_path(directory: str, path: str) -> str:
    """Resolve a relative path against the job's directory, unless it exists only relative to the current directory."""
    return path if is_uri(path) else str(Path(_select_base_directory(directory, glob.escape(path)), path))


def _select_base_directory(directory: str, pattern: str) -> str:
    """Return where a relative pattern starts: the job's directory, or "" if the pattern matches only in the current directory."""
    only_here = directory and glob.glob(pattern) and not glob.glob(pattern, root_dir=directory)  # noqa: PTH207
    return "" if only_here else directory


@dataclass(frozen=True)
class JobFiles:
    """The files of one submission. The methods raise ClientError and OSError."""

    options: SubmitOptions
    uploads: Uploads | None  # None if the job uploads nothing.
    outputs: Collection[str]  # The paths in --output, which are not uploaded.

    def locate_and_exclude_env_files(self) -> list[str]:
        """Return the paths of --env-file, and leave these files out of the uploads. Call this before `add_directory_and_program`."""
        paths = [resolve_path(self.options.directory_to_upload, path) for path in self.options.env_file]
        if self.uploads is not None:
            for path in paths:
                self.uploads.exclude_secret(path)
        return paths

    def add_directory_and_program(self) -> str:
        """Add the job's directory and its program. Return the driver's resource, which is "" for a command."""
        options = self.options
        project_launcher = ""
        if self.uploads is not None and options.project:
            project_launcher = self.uploads.project(
                options.project,
                self.outputs,
                requirements=options.requirements,
                extras=options.extra,
                groups=options.group,
                program=self._find_project_program(),
            )
        elif self.uploads is not None and options.working_dir:
            self.uploads.working_dir(options.working_dir, self.outputs)
        program = options.jar or options.py
        return self._add_file(resolve_path(options.directory_to_upload, program)) if program else project_launcher

    def add_requirements(self) -> None:
        """Add the packages of --requirements, unless the project's build has included them."""
        if self.uploads is not None and self.options.requirements and not self.options.project:
            self.uploads.requirements(self.options.requirements)

    def add_file_list(self, text: str) -> str:
        """Add the files of a comma-separated list, and return the list with the driver's paths."""
        located = []
        for item in filter(None, map(str.strip, text.split(","))):
            if is_uri(item):
                located.append(item)
                continue
            pattern, separator, name = item.partition("#")
            base = _select_base_directory(self.options.directory_to_upload, pattern)
            paths = sorted(glob.glob(pattern, root_dir=base or None)) or [pattern]  # noqa: PTH207 The pattern may be absolute.
            # The directory is added last, because it may contain commas, # or wildcards.
            located += [self._add_file(str(Path(base, path))) + separator + name for path in paths]
        return ",".join(located)

    def _add_file(self, path: str) -> str:
        """Return the path or URL under which the driver finds a file, and upload the file if the options require that."""
        if is_uri(path):
            return path
        if self.uploads is not None and (self.options.upload or self.uploads.contains(path)):
            return self.uploads.file(path)
        absolute = str(Path(path).absolute())
        if not os.path.exists(absolute):  # noqa: PTH110 Path.exists raises PermissionError
            print_stderr_if_open(f"sparkd submit: note: {absolute} does not exist on this host; it must exist at that path on the worker")
        return absolute

    def _find_project_program(self) -> str:
        """Return the file or command that a project starts. For `python FILE`, that is the file. Spark's commands give ""."""
        if self.options.py:
            return str(Path(resolve_path(self.options.directory_to_upload, self.options.py)).absolute())
        command, *arguments = self.options.driver_arguments
        if command in ("python", "python3") and arguments and arguments[0].endswith(".py"):
            return arguments[0]
        return "" if command in SPARK_COMMAND_NAMES else command  # The worker has these commands, so the client does not need them.
