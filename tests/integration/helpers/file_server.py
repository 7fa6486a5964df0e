"""Gives a process the renames and links of a file server. file_server.c describes the modes."""

import shutil
import subprocess
from pathlib import Path

import pytest


def environment(directory, mode):
    """Compile the library into a directory, and return the variables that load it."""
    if not shutil.which("cc"):
        pytest.skip("needs cc")
    library = directory / "file_server.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_suffix(".c"), "-ldl"], check=True)
    return {"LD_PRELOAD": str(library), "FILE_SERVER": mode}
