"""Compares a shim's memory with a reference process, because absolute sizes depend on the Python build and the kernel."""

import re
import subprocess
import sys
from pathlib import Path

from sparkd.processes import shim

#: A shim may use this multiple of the reference's memory.
MAX_MEMORY_RATIO = 1.25
#: The reference imports the modules that a shim needs, and compiles the shim without running it.
REFERENCE = """
import sys
code = compile(open(sys.argv[1]).read(), "shim", "exec")
import ctypes, fcntl, json, os, select, signal, socket
print(open("/proc/self/status").read())
"""


def memory_ratio(pid: int) -> float:
    """Return the anonymous memory of a shim, divided by that of the reference. File pages are excluded, because all shims share them."""
    reference = subprocess.check_output([sys.executable, "-I", "-S", "-c", REFERENCE, shim.__file__], env={"LC_ALL": "C.UTF-8"}, text=True)
    return _anonymous_kib(Path(f"/proc/{pid}/status").read_text()) / _anonymous_kib(reference)


def _anonymous_kib(status: str) -> int:
    return int(re.findall(r"RssAnon:\s*(\d+)", status)[0])
