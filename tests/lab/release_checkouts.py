"""Checkouts of earlier releases."""

import os
import sys
import tomllib
from pathlib import Path

from client_runtimes import HOSTS_PYTHON
from labs import ROOT, run
from packaging.specifiers import SpecifierSet
from spark_runtimes import older_python

RELEASE_0_7_COMMIT = "327d3195"


def check_out_release(commit: str, checkout: Path) -> Path:
    """Create a checkout of an earlier commit with its own .venv, and return its directory."""
    run("git", "clone", "--shared", "--no-checkout", ROOT, checkout)
    run("git", "checkout", "--quiet", commit, cwd=checkout)
    supported = SpecifierSet(tomllib.loads((checkout / "pyproject.toml").read_text())["project"]["requires-python"])
    # A release that runs on the hosts' Python does not support this checkout's Python, but its bootstrap could select that version.
    python = older_python() if HOSTS_PYTHON in supported else Path(sys.executable).resolve()
    run(checkout / "scripts/bootstrap", env=os.environ | {"SPARK_HA_PYTHON": str(python)})
    return checkout
