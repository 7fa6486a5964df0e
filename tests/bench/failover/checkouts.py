"""Exports an earlier commit, and makes processes import the daemons of a given checkout."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path


def export(root: Path, commit: str, checkout: Path) -> Path:
    """Write a commit to the new directory `checkout`, with the working tree's tests, so that the same code measures both sides."""
    command = ["git", "rev-parse", "--verify", "--quiet", "--end-of-options", f"{commit}^{{commit}}"]
    found = subprocess.run(command, cwd=root, stdout=subprocess.PIPE, text=True, check=False)
    if found.returncode:
        sys.exit(f"bench: --against {commit!r} is not a commit in {root}. Check the name with `git log`, or fetch the commit.")
    archive = subprocess.run(["git", "archive", found.stdout.strip()], cwd=root, stdout=subprocess.PIPE, check=True).stdout
    checkout.mkdir()
    subprocess.run(["tar", "-x", "-C", checkout], input=archive, check=True)
    shutil.rmtree(checkout / "tests", ignore_errors=True)
    shutil.copytree(root / "tests", checkout / "tests", symlinks=True, ignore=shutil.ignore_patterns("__pycache__"))
    return checkout


def environment(checkout: Path) -> dict[str, str]:
    """Return an environment in which Python imports the checkout's sparkd instead of the editable installation in .venv."""
    environ = {**os.environ, "PYTHONPATH": str(checkout / "daemons")}
    command = [sys.executable, "-c", "import sparkd; print(sparkd.__file__)"]
    found = subprocess.run(command, cwd=checkout, env=environ, stdout=subprocess.PIPE, text=True, check=False).stdout.strip()
    if found != str(checkout / "daemons/sparkd/__init__.py"):
        sys.exit(f"bench: Python imports sparkd from {found!r} instead of {checkout}. Choose a commit that contains daemons/sparkd.")
    return environ
