"""A pytest plugin that fails a run that leaves a process behind, and removes the files of a passing run.

Each test marks its processes with a unique value of RLIMIT_LOCKS, which Linux does not enforce. Unlike an environment variable or a
process group, this limit also reaches daemons that start with an empty environment in a session of their own.
"""

import contextlib
import os
import re
import resource
import signal
import subprocess
import tempfile
import time
from pathlib import Path

import pytest

RLIMIT_LOCKS = 10
#: How long processes may take to exit after the last test, in seconds.
GRACE_S = 20
FIRST_MARK = int.from_bytes(os.urandom(7))
tests_by_mark = {}


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    mark = FIRST_MARK + len(tests_by_mark)
    tests_by_mark[mark] = item.nodeid
    with contextlib.suppress(ValueError):  # A finite hard limit disables the check.
        resource.setrlimit(RLIMIT_LOCKS, (mark, resource.RLIM_INFINITY))


def marked_processes():
    """Return PID -> description for each running process that a test of this pytest process has started."""
    found = {}
    for pid in {int(path.name) for path in Path("/proc").iterdir() if path.name.isdigit()} - {os.getpid()}:
        with contextlib.suppress(OSError):
            mark = re.search(r"Max file locks +(\d+)", Path(f"/proc/{pid}/limits").read_text())
            test = mark and tests_by_mark.get(int(mark[1]))
            if test and "State:\tZ" not in Path(f"/proc/{pid}/status").read_text(errors="replace"):
                command = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " ")
                found[pid] = f"{test} left process {pid}: {command[:200]}"
    return found


def kill(pids):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


@pytest.fixture
def orphans():
    """Kill the remaining processes of a test that orphans processes on purpose."""
    earlier = marked_processes()
    yield
    kill(marked_processes().keys() - earlier.keys())


@pytest.fixture(scope="session", autouse=True)
def temporary_directory(tmp_path_factory):
    """Give programs a TMPDIR that all users can write to. After the last test, kill and report leftover processes, and remove it."""
    tmp_path_factory.getbasetemp()  # The files of a failing run must be outside the new TMPDIR.
    # The default prefix and a random name can form "tmpwd", and sparkd treats an option that contains "pwd" as a secret.
    with tempfile.TemporaryDirectory(prefix="run", dir="/tmp") as name, pytest.MonkeyPatch.context() as patch:
        Path(name).chmod(0o1777)
        patch.setenv("TMPDIR", name)
        patch.setattr(tempfile, "tempdir", name)
        yield Path(name)
        deadline = time.monotonic() + GRACE_S
        while (left := marked_processes()) and time.monotonic() < deadline:
            time.sleep(0.1)
        kill(left)
        if left:
            pytest.fail("\n".join(sorted(left.values())), pytrace=False)


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session, exitstatus):
    # The workers of pytest-xdist have the option --basetemp, so only their controller removes the files.
    if exitstatus == 0 and not session.config.option.basetemp:
        directory = session.config._tmp_path_factory.getbasetemp()
        # Some tests leave directories that are unreadable, or too deep for shutil.rmtree.
        subprocess.run(["sh", "-c", 'rm -rf "$0" 2>/dev/null || { chmod -R u+rwX "$0"; rm -rf "$0"; }', directory], check=True)
