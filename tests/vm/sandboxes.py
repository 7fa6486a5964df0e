"""Start each unit's sandbox, and check the launcher's limits on cgroup v2. guest.py runs this script in a lab host."""

import contextlib
import os
import pwd
import re
import resource
import signal
import subprocess
import tempfile
import time
from pathlib import Path
from types import SimpleNamespace

from sparkd.processes.disk import temporary
from sparkd.processes.shim import LauncherLink

TEMPLATES, UNITS = Path("/opt/templates"), Path("/run/systemd/system")
SOCKET = "/run/spark-launcher.sock"
TOO_LARGE, WAIT = "b'x' * (200 << 20)", "import signal; signal.pause()"


def install(template, name, section, *settings, limits=True):
    """Install a unit that has the constant settings of one section of a template, without its commands, and the given settings."""
    text = template.read_text().partition(f"[{section}]")[2].partition("[Install]")[0]
    text = re.sub(r"(?s){% if cluster_option.spark_job_limits %}(.*?)(?:{% else %}(.*?))?{% endif %}", r"\1" if limits else r"\2", text)
    constant = re.findall(r"(?m)^(?!Exec|Type|Restart)[A-Z]\w+=[^{\n]*$", text)
    enabled = [f"{key}=true" for key in re.findall(r"(?m)^(PrivateTmp|ProtectHome)={", text)]
    (UNITS / name).write_text("\n".join([f"[{section}]", *constant, *enabled, *settings, ""]))


def check_sandboxes():
    templates = [path for path in sorted(TEMPLATES.glob("*/*.service.j2")) if "ProtectSystem=" in path.read_text()]
    assert templates
    for template in templates:
        name = "probe-" + template.stem.replace("@", "")
        # findmnt fails unless the sandbox has made /usr read-only.
        install(template, name, "Service", "Type=oneshot", "User=admin", "StandardInput=null", "ExecStart=findmnt -O ro -T /usr")
        if subprocess.run(["systemctl", "start", name], check=False).returncode:
            subprocess.run(["journalctl", "--no-pager", "--unit", name], check=False)
            raise AssertionError(f"the sandbox of {template.stem} does not start")
    print(f"The sandboxes of all {len(templates)} units start.")


def systemctl(*arguments):
    subprocess.run(["systemctl", *arguments], check=True)


def install_launcher(limits):
    for name, *settings in (
        ("spark-launcher.socket", "Socket", f"ListenStream={SOCKET}", "SocketUser=admin"),
        ("spark-launcher@.service", "Service", "ExecStart=/usr/bin/python3 -I -S /opt/sparkd/processes/launcher.py admin admin"),
    ):
        install(TEMPLATES / f"systemd/{name}.j2", name, *settings, limits=limits)
    systemctl("daemon-reload")
    systemctl("start", "spark-launcher.socket")


@contextlib.contextmanager
def as_worker():
    os.seteuid(pwd.getpwnam("admin").pw_uid)
    try:
        yield
    finally:
        os.seteuid(0)


def start(program, **more):
    """Start a Python program under a limit of 64 MiB, and return the connection to the launcher."""
    request = {"account": "admin", "cores": 1, "memory_mb": 64, "files": {}, "directory": "/", "environment": {}}
    with as_worker():
        link = LauncherLink(SOCKET)
        link.request_launch(request | more | {"argv": ["/usr/bin/python3", "-c", program]}, [os.pipe()[1]] * 2)
    return link


def expect(link, code, oom=""):
    while link.receive_responses():
        pass
    assert (link.state.get("code"), link.state.get("oom")) == (code, oom), link.state


def check_memory_limit():
    expect(start("b'x' * (16 << 20)"), 0)
    expect(start(TOO_LARGE), -9, "limit")
    print("A job below its memory limit finishes, and a job above the limit is killed.")


def check_umask_and_ulimit():
    program = "import os, resource as r; assert (os.umask(0), r.getrlimit(r.RLIMIT_STACK)[0]) == (0o027, 64 << 20)"
    expect(start(program, umask=0o027, ulimits={resource.RLIMIT_STACK: [64 << 20, -1]}), 0)
    print("umask and ulimit reach a job.")


def check_temporary_directory():
    with as_worker():
        disk = Path(tempfile.mkdtemp(dir="/home/admin"))
        path = temporary.create_tmp_dir(
            disk, SimpleNamespace(launcher=SOCKET, tmp_dir="", environment={"SPARK_LOCAL_DIRS": str(disk)}, environment_is_whole=True), None
        )
    program = "import os, tempfile; fd = tempfile.mkstemp()[0]; [(os.write(fd, bytes(4 << 20)), os.fsync(fd)) for _ in range(25)]; "
    expect(start(program + TOO_LARGE, environment={"TMPDIR": str(path)}), -9, "limit")
    assert [file.stat().st_size for file in disk.glob("*/*")] == [100 << 20]
    with as_worker():
        temporary.remove_tmp_dir(disk, SOCKET)
    assert not path.exists()
    print("Temporary files do not count as memory, and are removed after a kill for memory.")


def check_thread_limit():
    link = start(WAIT)
    most = int(Path(link.state["cgroup"]).with_name("pids.max").read_text())
    assert 2000 < most <= int(Path("/proc/sys/kernel/threads-max").read_text()) // 4, most
    link.send_signal(signal.SIGTERM)
    expect(link, -15)
    print(f"A job can have {most} threads.")


def check_turning_limits_off():
    link = start(WAIT)
    install_launcher(limits=False)  # Separate users stay on.
    expect(start(TOO_LARGE), -9, "limit")  # A driver that was queued earlier still has its limit.
    expect(start(TOO_LARGE, memory_mb=0), 0, None)
    systemctl("stop", "spark-launcher.socket")  # Without separate users, site.yml removes the socket.
    (UNITS / "spark-launcher.socket").unlink()
    systemctl("daemon-reload")
    time.sleep(5)
    link.send_signal(signal.SIGTERM)
    expect(link, -15)
    print("Turning limits off kills no job.")


if __name__ == "__main__":
    check_sandboxes()
    install_launcher(limits=True)
    check_memory_limit()
    check_umask_and_ulimit()
    check_temporary_directory()
    check_thread_limit()
    check_turning_limits_off()
