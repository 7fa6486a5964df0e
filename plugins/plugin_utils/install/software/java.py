"""Validate the Java version of a host against the installed Spark versions."""

import re
from collections.abc import Mapping
from typing import Any

from .runtimes import format_alternatives


def _supported_java_versions(variables: Mapping[str, Any]) -> list[int]:
    return list(variables["cluster_spark_lines"][variables["cluster_spark_line"]]["java"])


def validate_java_home(variables: Mapping[str, Any], exit_code: int, output: str) -> None:
    """Raise ValueError unless the output of ``java -XshowSettings:properties -version`` shows a supported version."""
    match = re.search(r"java\.specification\.version = (?:1\.)?(\d+)", output)  # Java 8 has the version 1.8.
    major, supported = int(match[1]) if match else 0, _supported_java_versions(variables)
    if exit_code == 0 and major in supported:
        return
    problem = f"its bin/java cannot be run ({output.strip()[-300:]})" if exit_code else f"it contains Java {major}"
    raise ValueError(
        f"java_home is {variables['java_home']}: {problem}, "
        f"but Spark {variables['spark_version']} requires Java {format_alternatives(supported)}. "
        "Set java_home to such a JRE, or leave java_home empty to install one."
    )
