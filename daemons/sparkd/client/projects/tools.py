"""Runs uv, Poetry and Pipenv. Builds use uv, because pip evaluates environment markers for the client's platform."""

from __future__ import annotations

import contextlib
import functools
import os
import shutil
import subprocess
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from packaging.version import Version

from ...shared import pip_config, text_files, uv_logins
from .cache import Cache, file_sha256
from .errors import NO_COMPILER, OLDEST_UV, BuildError, RejectedLogin, ToolError
from .indexes import Indexes
from .platforms import Platform
from .secret_files import SecretFiles
from .values import Notice

WITHOUT_COMPILER = {"CC": NO_COMPILER, "CXX": NO_COMPILER}


@dataclass(frozen=True)
class Tools:
    """Runs the tools of one build in `directory`. Each method's `purpose` completes the error message "Cannot ..."."""

    directory: Path
    platform: Platform
    indexes: Indexes
    cache: Cache
    notice: Notice
    secrets: SecretFiles

    def run_uv(
        self,
        purpose: str,
        command: str,
        arguments: Sequence[str],
        *,
        stdin: str = "",
        variables: Mapping[str, str] | None = None,
        with_pip_indexes: bool = True,
    ) -> str:
        """Run a uv command such as "pip install", and return its stdout. Raises RejectedLogin, even if uv succeeds, and ToolError."""
        environment = {
            "UV_SYSTEM_CERTS": "true",  # The system's CA certificates include those of a company's index.
            **self.indexes.uv_env_variables(with_pip_indexes),
            **os.environ,
            **(variables or {}),
            **self._certificate_variables,
            **uv_logins.LOG_VARIABLES,
        }
        if environment.get("UV_OFFLINE"):  # uv rejects a refresh while it is offline.
            arguments = [argument for argument in arguments if not argument.startswith("--refresh")]
        index_options = pip_config.to_uv_options(self.indexes.pip) if with_pip_indexes else []
        return self._run_tool(purpose, [self._uv_path, *command.split(), *index_options, *arguments], environment, stdin)

    def run_uv_for_worker_platform(
        self, purpose: str, command: str, arguments: Sequence[str], *, stdin: str = "", variables: Mapping[str, str] | None = None
    ) -> None:
        """Run "pip compile" or "pip install" for the workers' platform."""
        options = [
            f"--python={self.interpreter_for_builds}",
            f"--python-version={self.platform.python}",
            f"--python-platform={self.platform.name}",
            # uv caches built wheels by their settings. This setting separates the builds without a compiler from the user's own builds.
            "--config-setting=sparkd=pure",
            "--quiet",
            *arguments,
        ]
        self.run_uv(f"{purpose} for {self.platform}", command, options, stdin=stdin, variables={**(variables or {}), **WITHOUT_COMPILER})

    def run_poetry_or_pipenv(self, purpose: str, command: list[str], package: str, inputs: Sequence[Path]) -> str:
        """Return the output of Poetry or Pipenv, cached until an input changes. If the command is missing, uv installs `package`."""
        entry = self.cache.entry_path(command, self.directory, [file_sha256(path) for path in inputs])
        if entry.is_file():
            return entry.read_text("utf-8")
        output = self._run_installed_or_downloaded_tool(purpose, command, package)
        if "index-url" not in output:  # The login of an index must not be stored, and can change.
            self.cache.store_entry(entry, output)
        return output

    def out_of_tree_build_env(self) -> dict[str, str]:
        """Return variables that make setuptools build outside the project. Its directory `build` would also keep deleted modules."""
        base = str(self.cache.create_temporary_directory()).replace("%", "%%")
        settings = self.cache.write_temporary_file("setup.cfg", f"[build]\nbuild_base={base}/build\n[egg_info]\negg_base={base}\n")
        return {"DIST_EXTRA_CONFIG": str(settings), "PYTHONDONTWRITEBYTECODE": "1"}

    @functools.cached_property
    def interpreter_for_builds(self) -> str:
        """The interpreter that builds source code. It has the workers' minor version if this machine has that version."""
        if not sys.version.startswith(f"{self.platform.python_minor_version}."):
            with contextlib.suppress(ToolError):
                return self.run_uv(
                    "find Python", "python find", ["--no-project", self.platform.python_minor_version], with_pip_indexes=False
                ).strip()
        return sys.executable

    @functools.cached_property
    def _certificate_variables(self) -> Mapping[str, str]:
        try:
            return pip_config.write_ca_bundle_for_uv(self.indexes.pip, os.environ, self.cache.create_temporary_directory())
        except text_files.TextFileError as error:
            raise BuildError(str(error)) from None

    @functools.cached_property
    def _uv_path(self) -> str:
        need = f"Building Python packages needs uv {OLDEST_UV} or newer"
        remedy = "Install it with: pip install --upgrade uv"
        path = _find_executable("uv")
        if not path:
            raise BuildError(f"{need}. {remedy}")
        version = self._run_tool("run uv", [path, "--version"], os.environ).split()[1]
        if Version(version) < Version(OLDEST_UV):
            raise BuildError(f"{need}, but {path} is {version}. {remedy}")
        return path

    def _run_installed_or_downloaded_tool(self, purpose: str, command: Sequence[str], package: str) -> str:
        variables = {"POETRY_VIRTUALENVS_CREATE": "false", "PIPENV_DONT_LOAD_ENV": "1"}
        installed = _find_executable(command[0])
        if installed:
            with contextlib.suppress(ToolError):  # The tool may be too old or lack a plugin. A fault of the project is raised below.
                return self._run_tool(purpose, [installed, *command[1:]], {**os.environ, **variables})
        self.notice(f"Running {' '.join(command[:2])} with uv, which downloads {package} once")
        options = ["--quiet", "--isolated", f"--python={sys.executable}", f"--with={package}"]
        return self.run_uv(purpose, "tool run", [*options, *command], variables=variables)

    def _run_tool(self, purpose: str, command: Sequence[str], variables: Mapping[str, str], stdin: str = "") -> str:
        environment = {"UV_PYTHON_DOWNLOADS": "never", **variables, "NO_COLOR": "1"}
        environment.pop("UV_FROZEN", None)  # This variable conflicts with the check of the lock.
        result = subprocess.run(command, env=environment, cwd=self.directory, input=stdin.encode(), capture_output=True, check=False)
        stderr = result.stderr.decode(errors="replace")
        rejection = uv_logins.find_rejected_login_error(stderr, self.indexes.ignored_statuses)
        if rejection:
            raise RejectedLogin(f"Cannot {purpose}. {rejection}")
        if result.returncode:
            raise ToolError(purpose, Path(command[0]).name, uv_logins.strip_request_log(stderr) or result.stdout.decode(errors="replace"))
        unknown_log = uv_logins.find_unknown_log_format_error(stderr)
        if unknown_log:
            raise BuildError(f"Cannot {purpose}. {unknown_log}")
        return result.stdout.decode()


def _find_executable(name: str) -> str | None:
    return shutil.which(name, path=os.pathsep.join((str(Path(sys.executable).parent), os.environ.get("PATH", ""))))
