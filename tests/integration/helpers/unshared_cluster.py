"""A local cluster whose workers share no disk, except for the directory `shared`. Each worker runs in its own mount namespace."""

import os
import shlex
import subprocess
from pathlib import Path

import pytest
from spark_runtimes import runtime_variables
from support import deployed_worker

from sparkd.up import LocalCluster

UNSHARE = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]


class UnsharedCluster(LocalCluster):
    """Each worker has another work directory, its own disk at the path `private`, and no access to `laptop`."""

    def __init__(self, directory, *arguments, variables=None, **options):
        """`variables` maps the names of workers to further environment variables."""
        if subprocess.run([*UNSHARE, "true"], capture_output=True).returncode:
            pytest.skip("needs root or user namespaces")
        super().__init__(directory / "cluster", *arguments, **options)
        self.variables = variables or {}
        self.shared, self.private, self.laptop = (directory / name for name in ("shared", "private disk", "laptop"))
        self.disks = {worker.name: self.directory / worker.name / "disk" for worker in self.ports.workers}
        for path in (self.shared, self.private, self.laptop, *self.disks.values()):
            path.mkdir(parents=True)

    def _add_child(self, name, command, directory, environ, fenced=False):
        if name in self.disks:
            environ = environ | runtime_variables(Path(environ["SPARK_HOME"]))
            deployed_worker.configure(directory, environ)  # The connector tests run without integration/conftest.py.
            hidden = [self.laptop, *(self.directory / other for other in self.disks if other != name)]
            mounts = [["--bind", self.disks[name], self.private], *(["-t", "tmpfs", "none", path] for path in hidden)]
            script = "".join(f"mount {shlex.join(map(str, words))} && " for words in mounts) + 'exec "$@"'
            command, environ = [*UNSHARE, "sh", "-c", script, "sh", *command], environ | self.variables.get(name, {})
        super()._add_child(name, command, directory, environ, fenced)
