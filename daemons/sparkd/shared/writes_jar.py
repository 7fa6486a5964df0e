"""Add the jar that protects writes to a shared directory to the class path of Spark's JVMs. No I/O.

The jar activates itself, so no Spark property names its classes. See jvm/writes/sparkd/writes/Activation.java. It is passed in
SPARK_DIST_CLASSPATH, because a job's own --jars and --driver-class-path would replace a property's value. Hosts with the Apache
daemons have it in SPARK_HOME/jars instead.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path, PurePosixPath

NAME = "sparkd-writes.jar"
#: The jar's path below the directory that contains the package sparkd.
RELATIVE_PATH = f"sparkd/processes/launching/{NAME}"
PATH = str(Path(__file__).resolve().parents[2] / RELATIVE_PATH)
VARIABLE = "SPARK_DIST_CLASSPATH"


def remove_from_class_path(environment: Mapping[str, str]) -> dict[str, str]:
    """Return an environment without any copy of the jar.

    spark-submit sends its variables with a submission. A value that only names the submitter's jar must not replace the worker's value.
    """
    entries = environment.get(VARIABLE, "").split(":")
    others = [entry for entry in entries if PurePosixPath(entry).name != NAME]
    if others == entries:
        return dict(environment)
    if others:
        return {**environment, VARIABLE: ":".join(others)}
    return {name: value for name, value in environment.items() if name != VARIABLE}


def add_to_class_path(environment: Mapping[str, str]) -> dict[str, str]:
    """Return an environment whose class path ends with this installation's jar."""
    others = remove_from_class_path(environment).get(VARIABLE)
    return {**environment, VARIABLE: f"{others}:{PATH}" if others else PATH}
