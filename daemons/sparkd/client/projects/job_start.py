"""Runs the command in its arguments with the environment of a Python driver. `sparkd submit --project` submits this file as --py.

It runs on the jobs' Python, without sparkd.
"""

import os
import sys
from pathlib import Path


def _exec_command(name: str, *arguments: str) -> None:
    """Replace this process with the command. Python scripts get the interpreter explicitly, because the disk may be mounted noexec."""
    places = [Path(directory, name) for directory in (*(() if "/" in name else os.get_exec_path()), Path.cwd())]
    command = [str(next(filter(os.path.isfile, places), name))]
    try:
        if name in ("python", "python3"):
            command = [sys.executable]
        else:
            with Path(command[0]).open("rb") as file:
                if name.endswith(".py") or file.readline(80) == b"#!/usr/bin/env python3\n":
                    command.insert(0, sys.executable)
        os.execv(command[0], [*command, *arguments])  # noqa: S606 The command is the job.
    except OSError as error:
        print(f"cannot run {name}: {error.strerror}", file=sys.stderr)
        sys.exit(127)


if __name__ == "__main__":
    _exec_command(*sys.argv[1:])
