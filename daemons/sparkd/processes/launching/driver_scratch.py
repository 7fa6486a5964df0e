"""Select a driver's SPARK_LOCAL_DIRS. No I/O."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from pathlib import Path

from ...core.values import DriverDescription
from ...rpc.spark.messages import Command
from .launch import LaunchContext

VARIABLE = "SPARK_LOCAL_DIRS"
PROPERTY = "spark.local.dir"


def select_local_dirs(
    submitted: DriverDescription, command: Command | None, place: LaunchContext, roots: Sequence[str], own: Sequence[str]
) -> str:
    """Return the directories that a submission names, or else the driver's `own` directories below the worker's scratch `roots`.

    A submission from a cluster host can repeat the roots. It also gets `own`, because the worker cannot clean up a shared directory.
    """
    environment = submitted.environment if command is None else command.environment
    # As in Spark, the worker's variable overrides the property. With separate users, a driver does not inherit that variable.
    value = (
        environment.get(VARIABLE) or place.environment.get(VARIABLE) or place.base.get(VARIABLE) or _submitted_local_dir(submitted, command)
    )
    named = {Path(entry.strip()) for entry in value.split(",") if entry.strip()}
    return ",".join(own) if named.issubset(map(Path, roots)) else value


def _submitted_local_dir(submitted: DriverDescription, command: Command | None) -> str:
    for option in reversed(submitted.java_options if command is None else command.java_opts):
        if option.startswith(f"-D{PROPERTY}="):
            return option.partition("=")[2]
    return submitted.properties.get(PROPERTY, "")


def set_local_dirs_variable(
    description: DriverDescription, command: Command | None, value: str
) -> tuple[DriverDescription, Command | None]:
    """Return a driver whose environment sets the variable. If it were unset, spark-env.sh could set it and override the property."""
    if command is not None:
        command = dataclasses.replace(command, environment={**command.environment, VARIABLE: value})
    return dataclasses.replace(description, environment={**description.environment, VARIABLE: value}), command
