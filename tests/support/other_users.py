"""Fixtures for tests that change the user. Another user may be unable to read the checkout, its Python and pytest's directories."""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

import pytest

NOBODY = 65534


@dataclass
class OtherUsers:
    """A directory, a Python and copies of the project's code that all users can read."""

    directory: Path

    @staticmethod
    def succeeds(uid, *command, gid=None):
        """Return whether a command succeeds as the given user."""
        return not subprocess.run(command, user=uid, group=gid or uid, extra_groups=[], cwd="/", capture_output=True).returncode

    @cached_property
    def python(self):
        """The path of a supported Python, which has only the standard library."""
        for python in (os.path.realpath(sys.executable), "/usr/bin/python3"):
            with contextlib.suppress(OSError):
                if self.succeeds(NOBODY, python, "-I", "-c", "import sys; assert sys.version_info >= (3, 11)"):
                    return python
        pytest.skip("no Python 3.11 or newer that all users can run")

    def copy(self, source):
        """Copy a directory of the checkout, and return the path of the copy."""
        target = shutil.copytree(source, self.directory / "code" / source.name)
        subprocess.run(["chmod", "-R", "a+rX", target], check=True)
        return target


@pytest.fixture
def public_directory():
    """A directory that all users can enter. Files that the test creates are readable by default."""
    umask = os.umask(0o022)
    with tempfile.TemporaryDirectory(prefix="all") as name:  # See temporary_directory in leftovers.py for the prefix.
        Path(name).chmod(0o755)
        yield Path(name).resolve()
    os.umask(umask)


@pytest.fixture
def other_users(public_directory):
    """Every test that changes the user needs this fixture. Without root, the test is skipped."""
    if os.geteuid() != 0:
        pytest.skip("only root can act as another user")
    return OtherUsers(public_directory)
