"""Start each unit's sandbox, and check that the launcher enforces a memory limit. guest.py runs this script in a lab host."""

import os
import pwd
import re
import runpy
import subprocess
from pathlib import Path

TEMPLATES, UNITS = Path("/opt/templates"), Path("/run/systemd/system")
SOCKET = "/run/spark-launcher.sock"


def install(template, name, section, *settings):
    """Install a unit that has the constant settings of one section of a template, without its commands, and the given settings."""
    text = template.read_text().partition(f"[{section}]")[2].partition("[Install]")[0]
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


def allocate(mib):
    """Run a job that allocates memory under a limit of 64 MiB, and return the launcher's report."""
    link = runpy.run_path("/opt/processes/shim.py")["LauncherLink"](SOCKET)
    request = {"account": "admin", "cores": 1, "memory_mb": 64, "files": {}, "directory": "/", "environment": {}}
    link.start(request | {"argv": ["/usr/bin/python3", "-c", f"b'x' * ({mib} << 20)"]}, [os.pipe()[1]] * 2)
    while link.receive():
        pass
    return link.state


def check_memory_limit():
    for name, *settings in (
        ("spark-launcher.socket", "Socket", f"ListenStream={SOCKET}", "SocketUser=admin"),
        ("spark-launcher@.service", "Service", "ExecStart=/usr/bin/python3 -I -S /opt/processes/launcher.py admin admin"),
    ):
        install(TEMPLATES / f"systemd/{name}.j2", name, *settings)
    subprocess.run(["systemctl", "start", "spark-launcher.socket"], check=True)
    os.setuid(pwd.getpwnam("admin").pw_uid)
    below, above = allocate(16), allocate(200)
    assert (below["code"], below["oom"]) == (0, ""), below
    assert (above["code"], above["oom"]) == (-9, "limit"), above
    print("A job below its memory limit finishes, and a job above the limit is killed.")


if __name__ == "__main__":
    check_sandboxes()
    check_memory_limit()
