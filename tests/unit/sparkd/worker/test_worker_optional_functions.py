"""The daemons work on a Python that was built for an old C library, as conda-forge's and python-build-standalone's are."""

import importlib
import os
import re
from dataclasses import replace
from pathlib import Path

import pytest
from support.daemons.fake_launcher import serving
from support.daemons.worker_harness import Master, settings, shell, working

from sparkd.processes import launcher_client, prefork, shim
from sparkd.processes.disk import job_dirs
from sparkd.processes.runs import Run, ShimSpec, Unit

#: Python has these names only if it was built with a C library newer than glibc 2.17, or with newer kernel headers.
OPTIONAL_NAMES = (
    "os.memfd_create",
    "os.pidfd_open",
    "os.P_PIDFD",
    "os.copy_file_range",
    "os.getrandom",
    "os.statx",
    "os.RWF_NOWAIT",
    "os.POSIX_SPAWN_CLOSEFROM",
    "signal.pidfd_send_signal",
    "select.EPOLLEXCLUSIVE",
    "socket.TCP_NOTSENT_LOWAT",
)
#: The uses that have a fallback, each with a test of its own.
FALLBACKS = {
    ("daemons/latchkeeper/process.py", "os.pidfd_open"),
    ("daemons/latchkeeper/process.py", "signal.pidfd_send_signal"),
    ("daemons/sparkd/processes/runs.py", "os.pidfd_open"),
    ("daemons/sparkd/processes/runs.py", "signal.pidfd_send_signal"),
    ("plugins/module_utils/drills/host/commands.py", "os.memfd_create"),
}
REMOVE_NAMES = f"""
for name in {OPTIONAL_NAMES!r}:
    module, attribute = name.split(".")
    vars(__import__(module)).pop(attribute, None)
"""
ROOT = Path(__file__).resolve().parents[4]


@pytest.fixture
def launcher(tmp_path, monkeypatch):
    """Remove the optional names from the worker, its shims and the launcher, and return that launcher."""
    for name in OPTIONAL_NAMES:
        module, attribute = name.split(".")
        monkeypatch.delattr(importlib.import_module(module), attribute, raising=False)
    # A shim ignores PYTHONPATH, so it needs a script of its own.
    script = tmp_path / "keeper.py"
    script.write_text(f"{REMOVE_NAMES}\nimport sys\nsys.path.append({str(Path(shim.__file__).parent)!r})\nimport shim\nshim.main()\n")
    monkeypatch.setattr(prefork, "SCRIPT", script)
    (tmp_path / "sitecustomize.py").write_text(REMOVE_NAMES)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    with serving() as served:
        yield served


async def test_jobs_finish_and_their_files_can_be_read(launcher, tmp_path):
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port, launcher=launcher.socket)):
        await master.registered()
        master.launch(shell("true"))
        await master.report("FINISHED")
    await master.stop()

    # With separate users, the job's account also flushes and reads the files.
    unit = Unit(launcher.socket, "alice")
    logs = tmp_path / "logs"
    results = logs / job_dirs.WORK
    results.mkdir(parents=True)
    spec = ShimSpec(["/bin/sh", "-c", "seq 3 >rows"], {"PATH": os.defpath}, logs, 1000, 1, 1.0, working_directory=results)
    run = Run(tmp_path / "control")
    exit_ = (
        await run.start(replace(spec, unit=unit, results=results)) or await run.read_exit_or_start_monitoring() or await run.wait_for_exit()
    )
    assert (exit_.code, exit_.lost) == (0, "")
    assert (logs / "stderr").read_text() == ""

    # The output on stderr exceeds a pipe's capacity, and must not block the command.
    command = ["/bin/sh", "-c", f"seq 100000 >&2; cat {results}/rows"]
    async with launcher_client.stream_command_output(unit, command) as output:
        assert await output.read() == b"1\n2\n3\n"
    assert Path("/dev/null").stat().st_mode & 0o777 == 0o666


def test_each_use_of_an_optional_name_has_a_known_fallback():
    pattern = re.compile("|".join(map(re.escape, OPTIONAL_NAMES)))
    uses = set()
    for directory in ("daemons", "plugins", "roles"):
        for path in (ROOT / directory).rglob("*.py"):
            uses |= {(str(path.relative_to(ROOT)), name) for name in pattern.findall(path.read_text())}
    assert uses == FALLBACKS
