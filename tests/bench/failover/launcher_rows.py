"""Measures what the launcher adds to a launch.

The bench runs without systemd and root. It starts a new interpreter for each connection as systemd does, but creates no unit and no cgroup.
"""

from __future__ import annotations

import os
import pwd
import socket
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from sparkd.processes import launcher
from sparkd.processes.shim import LauncherLink

#: Compiles the launcher's source at each start, like the real unit, but keeps the caller's account.
PROGRAM = """
import sys
code = {"__name__": "launcher"}
exec(open(sys.argv[1]).read(), code)
code.update(validate_job_account=lambda name, _: (code["pwd"].getpwnam(name), []), drop_privileges=lambda *_: None)
code["serve_connection"](code["socket"].socket(fileno=0), sys.argv[2], "")
"""


def launch_cost() -> float:
    """Return the seconds from the launcher's start until it reports that the command is running."""
    request = {"account": "", "cores": 1, "memory_mb": 0, "files": {}, "argv": ["/bin/true"], "environment": {}, "directory": "/"}
    argv = [sys.executable, "-I", "-S", "-c", PROGRAM, launcher.__file__, pwd.getpwuid(os.geteuid()).pw_name]
    with tempfile.TemporaryFile() as output, socket.socket(socket.AF_UNIX) as listener, ThreadPoolExecutor(1) as thread:
        listener.bind("")
        listener.listen()
        link, began_s = LauncherLink(listener.getsockname()), time.monotonic()
        started = thread.submit(link.request_launch, request, [output.fileno()] * 2)
        with listener.accept()[0] as connection, subprocess.Popen(argv, stdin=connection.fileno()), link.socket:
            started.result()
            return time.monotonic() - began_s
