"""isolation.py ADDRESS protected|reachable: verify that submitted code can neither read this master's secrets nor stop the master.

A submitted command may run on any worker, and reaches this host over ssh. A protected host must reject that login. The command then runs
locally as the Spark user, which shows what a job could do with ssh_trust_full_mesh.
"""

from __future__ import annotations

import contextlib
import json
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

from secret_values import collect, files_below

#: Files that submitted code needs. They show that the command can read files at all.
SHARED = ("/etc/spark/spark-defaults.conf", "/etc/spark-ha/tls/host-web.pem", "/etc/spark/operator.token")
REQUIRED = ("zookeeper.secret", "rest.key", "users", "master-web.pem", "master-zookeeper.pem")
#: The submitted command. It writes the files that it can read, and tries to stop the master.
COMMAND = 'for file; do if head -c1 "$file" >/dev/null; then echo "$file"; fi; done; sudo -n systemctl stop spark-master.service; echo done'


def protected_files() -> list[str]:
    """Return the master's state, ZooKeeper's data, and every file that contains a secret that workers do not need."""
    secrets = collect()
    if missing := set(REQUIRED) - {Path(path).name for path in secrets}:
        sys.exit(f"No secret was found in {sorted(missing)}.")
    shared = {value for path, value in secrets.items() if path in SHARED or path.endswith("/cluster.secret")}
    private = [value.encode() for value in secrets.values() if value not in shared]
    candidates = files_below("/etc", "/home", "/run/spark-master", "/var/lib/spark")
    copies = []
    for path in candidates:
        with contextlib.suppress(FileNotFoundError):  # The worker deletes the files of terminated jobs.
            if any(map(path.read_bytes().__contains__, private)):
                copies.append(path)
    return [str(path) for path in (*copies, *files_below("/var/lib/spark-master", "/var/lib/zookeeper"))]


def master_pid() -> str:
    """Return the process id of the master."""
    return subprocess.check_output(["systemctl", "show", "--property=MainPID", "--value", "spark-master.service"], text=True)


def submit(*command: str) -> None:
    """Run a command as a job, which must succeed."""
    subprocess.run(["su", "-", "spark", "-c", shlex.join(["sparkd", "submit", "--wait", "--memory", "64m", "--", *command])], check=True)


def main() -> int:
    """Submit the command, and return the exit code."""
    files, pid = protected_files(), master_pid()
    with tempfile.NamedTemporaryFile("r", dir="/run") as output:
        Path(output.name).chmod(0o666)
        remote = f"{shlex.join(['sh', '-c', COMMAND, 'sh', SHARED[0], *files])} >>{output.name}"
        ssh = ["/usr/bin/ssh", "-oBatchMode=yes", sys.argv[1]]
        if sys.argv[2] == "protected":
            submit("/bin/sh", "-c", f"{shlex.join(ssh)} true 2>&1 | grep 'Permission denied (publickey'")
            subprocess.run(["su", "-", "spark", "-c", remote], check=True)
        else:
            submit(*ssh, remote)
        lines = output.read().splitlines()
    stopped = master_pid() != pid
    print(json.dumps({"protected_files": len(files), "output": lines, "master_stopped": stopped}))
    return int(lines != [SHARED[0], "done"] or stopped)


if __name__ == "__main__":
    sys.exit(main())
