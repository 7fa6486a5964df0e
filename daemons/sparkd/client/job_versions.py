"""Holds the Python and Spark versions of one submission, from the user's request to the driver's description.

projects/versions.py has the rules. It is imported on first use, so that other submissions start quickly.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from .rest import ClientError

if TYPE_CHECKING:
    from .projects.platforms import Platform
    from .projects.values import Request
    from .projects.versions import Installed, Offer

#: The settings that select a job's interpreter.
INTERPRETER_KEYS = ("spark.pyspark.python", "spark.pyspark.driver.python")
INTERPRETER_VARIABLES = ("PYSPARK_PYTHON", "PYSPARK_DRIVER_PYTHON")


class JobVersions:
    """The versions of a submission. `cluster` returns the leader's response to GET /uploads. The methods raise ClientError."""

    def __init__(self, cluster: Callable[[], Mapping[str, Any]], notice: Callable[[str], None]) -> None:
        self._cluster = cluster
        self._notice = notice
        self._requested_python = ""
        self._spark = ""
        self._interpreter = ""
        self._offer: Offer | None = None
        self._python: Installed | None = None

    def request(self, *, python: str = "", spark: str = "", interpreter: str = "") -> None:
        """Request minor versions, before any packages are built. `interpreter` is the path of a Python that the job sets itself."""
        self._requested_python = python
        self._spark = spark
        self._interpreter = interpreter
        if spark:
            self._offer = self._read_worker_versions()
            self._notice(f"Using Spark {spark}")

    def _read_worker_versions(self) -> Offer:
        from .projects.versions import parse_worker_versions
        from .requirements import convert_build_errors

        with convert_build_errors():
            return parse_worker_versions(self._cluster(), self._spark)

    def worker_versions(self) -> Offer:
        """Return the workers' versions, with the requested Spark."""
        return self._offer or self._read_worker_versions()

    def _select_python_if_requested(self) -> None:
        """Select and report the Python of a job that is not a project."""
        if self._python is None and (self._requested_python or self._spark):
            self._report_message(self._select_python(self._read_worker_versions()))

    def select_project_python(self, request: Request) -> None:
        """Select and report a project's Python. Also raises OSError."""
        from .projects import checks, finding
        from .projects.preferences import read_python_preferences
        from .requirements import convert_build_errors

        with convert_build_errors():
            project = finding.inspect_project_directory(request, lambda _: None)  # The build reports the dependency file.
            message = self._select_python(
                replace(self._read_worker_versions(), preferences=read_python_preferences(request, project, self._notice))
            )
            checks.check_declared_python(project, self.build_target_platform(), self._notice)
        self._report_message(message)

    def _select_python(self, offer: Offer) -> str:
        """Select the Python, and return the message about it, or ""."""
        from .projects import versions
        from .requirements import convert_build_errors

        self._offer = offer
        if self._interpreter:
            self._python = next((python for python in offer.pythons if python.path == self._interpreter), None)
            if not offer.pythons:
                return ""
            built_for = self._python or offer.pythons[0]
            return versions.custom_interpreter_warning(offer.preferences, self._interpreter, built_for.minor_version)
        with convert_build_errors():
            self._python = versions.select_python(offer, self._requested_python)
        return versions.describe_selected_python(offer, self._python)

    def _report_message(self, message: str) -> None:
        if message:
            self._notice(message)

    def build_target_platform(self) -> Platform:
        """Return the platform for which the job's packages must be built."""
        from .projects.platforms import Platform
        from .requirements import convert_build_errors

        self._select_python_if_requested()
        with convert_build_errors():
            return Platform.from_cluster(self._cluster(), self._offer, self._python)

    def add_versions_to_description(self, description: Mapping[str, Any]) -> dict[str, Any]:
        """Return a description with the selected versions. The default versions add nothing."""
        if description.get("kind") == "python":
            self._select_python_if_requested()
        result = dict(description)
        if self._spark:
            result["spark_line"] = self._spark
        if self._interpreter or self._python is None or not self._python.path:
            return result
        path = self._python.path
        properties = description.get("properties", {})
        environment = description.get("environment", {})
        setting, interpreter = find_interpreter_setting(properties, environment)
        if setting and interpreter != path:
            raise ClientError(f"The job's packages were built for {path}, but {setting} is {interpreter}. Remove that setting.")
        result["python_version"] = self._python.minor_version
        result["properties"] = {**properties, **dict.fromkeys(INTERPRETER_KEYS, path)}
        result["environment"] = {**environment, "PYSPARK_PYTHON": path}
        return result


def find_interpreter_setting(properties: Mapping[str, str], environment: Mapping[str, str]) -> tuple[str, str]:
    """Return the name and value of the setting with which a job selects its own interpreter. Both are empty if there is none."""
    for names, values in ((INTERPRETER_KEYS, properties), (INTERPRETER_VARIABLES, environment)):
        for name in names:
            if values.get(name):
                return name, values[name]
    return "", ""
