"""The real launcher code, served without systemd. Only the accounts, the private directory and the limits are replaced."""

from __future__ import annotations

import contextlib
import json
import os
import pwd
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from sparkd.processes import launcher

JOBS_GROUP, JOBS_GID = "jobs", 61000
#: The files of a new memory cgroup, by cgroup version.
MEMORY_FILES = {
    1: {
        **dict.fromkeys(("memory.limit_in_bytes", "memory.memsw.limit_in_bytes", "memory.swappiness", "cgroup.event_control"), ""),
        **{"memory.oom_control": "oom_kill 0", "memory.max_usage_in_bytes": "0", "memory.stat": "rss 0\nshmem 0"},
    },
    2: {
        **dict.fromkeys(("memory.max", "memory.swap.max", "memory.oom.group"), ""),
        **{"memory.events": "oom 0\noom_kill 0", "memory.peak": "0", "memory.stat": "anon 0\nshmem 0", "cpu.stat": "usage_usec 0"},
    },
}


@dataclass
class FakeLauncher:
    """Commands run as the test's account. The account "missing" is rejected. If the test is root, a numeric account is a bare uid.

    PRIVATE_DIRECTORY is replaced with a temporary directory everywhere in a request. No limit is enforced, but the test can
    write the files of a fake cgroup.
    """

    socket: str

    def requests(self) -> list[dict[str, Any]]:
        """Return the requests so far as they were sent, without probes."""
        log = Path(self.socket).with_name("requests")
        return [json.loads(line) for line in log.read_text().splitlines()] if log.exists() else []

    def cgroup(self, name: str) -> Path:
        """Return a file of the cgroup that all commands with a limit share. The file "oom" has the result of `Limits.oom_kill_cause`."""
        return Path(self.socket).with_name(name)


@contextlib.contextmanager
def serving(cgroup_version: int = 0, umask: int = -1) -> Iterator[FakeLauncher]:
    """Run a launcher. With `cgroup_version`, it serves one command with the real `Limits` and an imitated cgroup file system."""
    with tempfile.TemporaryDirectory(prefix="launcher") as directory, socket.socket(socket.AF_UNIX) as listener:
        Path(directory).chmod(0o711)
        for name, text in {"memory.stat": "anon 0\nshmem 0", "cpu.stat": "usage_usec 0", "oom": ""}.items():
            Path(directory, name).write_text(text)
        listener.bind(f"{directory}/socket")
        listener.listen(64)
        server = subprocess.Popen([sys.executable, __file__, directory, str(cgroup_version)], stdin=listener.fileno(), umask=umask)
        try:
            yield FakeLauncher(f"{directory}/socket")
        finally:
            server.kill()
            server.wait()


def imitate_cgroups(root: Path, version: int, patch=setattr) -> None:
    """Put this process into the cgroup /unit of a directory that follows the kernel's rules for files, controllers and processes."""
    read, mkdir, owner = launcher.read_file, os.mkdir, os.geteuid()

    def create(directory: Path, files: dict[str, str]) -> None:
        for name, text in files.items():
            (directory / name).write_text(text)

    def create_cgroup(path: str) -> None:
        mkdir(path)
        has_memory = version == 1 or "+memory" in Path(path).with_name("cgroup.subtree_control").read_text()
        create(Path(path), {"cgroup.procs": ""} | (MEMORY_FILES[version] if has_memory else {}))

    def write(path: str, value: object) -> None:
        file = Path(path)
        if not file.exists() or os.geteuid() != owner:
            raise PermissionError(path)
        if file.name == "cgroup.subtree_control" and file.with_name("cgroup.procs").read_text():
            raise OSError("the cgroup has processes")
        if file.name == "cgroup.procs":
            value = value or os.getpid()
            for other in root.rglob(file.name):
                if other.read_text() == str(value):
                    other.write_text("")
        file.with_name("new").write_text(str(value))
        file.with_name("new").replace(file)

    for name in ("cpu/unit", "memory/unit") if version == 1 else ("unit",):
        (root / name).mkdir(parents=True, exist_ok=True)
    v2 = {
        "cgroup.controllers": "cpu memory",
        "unit/cgroup.procs": str(os.getpid()),
        "unit/cgroup.subtree_control": "",
        "unit/cpu.weight": "",
    }
    create(root, v2 if version == 2 else {"cpu/unit/cpu.shares": ""})
    membership = "0::/unit\n" if version == 2 else "3:memory:/unit\n2:cpu,cpuacct:/unit\n1:name=systemd:/unit\n0::/\n"
    patch(launcher, "CGROUPS", str(root))
    patch(launcher, "read_file", lambda path: membership if path == "/proc/self/cgroup" else read(path))
    patch(launcher, "write_file", write)
    patch(launcher, "os", SimpleNamespace(**vars(os) | {"mkdir": create_cgroup}))


def _serve(link: socket.socket, directory: str, cgroup_version: int) -> None:
    private, real = tempfile.mkdtemp(dir=directory), launcher.PRIVATE_DIRECTORY
    receive, become, own = launcher.receive_request, launcher.drop_privileges, pwd.getpwuid(os.geteuid())

    def rewritten(link: socket.socket, worker: str) -> tuple[dict[str, Any], list[int]]:
        request, fds = receive(link, worker)
        if request:
            with Path(directory, "requests").open("ab", buffering=0) as log:
                log.write(json.dumps(request).encode() + b"\n")
        replaced = json.loads(json.dumps(request).replace(real, private))
        # A preparation builds the command of a later request, which gets another temporary directory.
        if "request.json" in request.get("files", {}):
            replaced["files"] = request["files"]
        return replaced, fds

    def account(name: str, group: str) -> tuple[pwd.struct_passwd, list[int]]:
        if name == "missing" or group != JOBS_GROUP:
            raise ValueError("the account missing does not exist on this host")
        uid = int(name) if name.isdigit() else own.pw_uid
        return pwd.struct_passwd((name, "x", uid, uid, "", own.pw_dir, "")), [uid, JOBS_GID]

    def limits(memory_mb: int, _cores: int) -> SimpleNamespace:
        oom = Path(directory, "oom").read_text
        return SimpleNamespace(job=directory, weight=(os.devnull, 1), oom_events=[], oom_kill_cause=oom, peak_memory_mb=lambda: memory_mb)

    launcher.PRIVATE_DIRECTORY, launcher.receive_request, launcher.validate_job_account = private, rewritten, account
    if cgroup_version:
        imitate_cgroups(Path(directory), cgroup_version)
    else:
        launcher.Limits = limits
    launcher.drop_privileges = lambda found, groups: found.pw_uid == own.pw_uid or become(found, groups)
    launcher.serve_connection(link, own.pw_name, JOBS_GROUP)
    shutil.rmtree(private, ignore_errors=True)


if __name__ == "__main__":
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    listening = socket.socket(fileno=0)
    while True:
        with listening.accept()[0] as connection:
            if os.fork() == 0:
                signal.signal(signal.SIGCHLD, signal.SIG_DFL)
                os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
                _serve(connection, sys.argv[1], int(sys.argv[2]))
                os._exit(0)
