"""guest.py short|full: type the README's commands as a user whose sudo needs a password. Runs as root in the guest of scripts/vm-test."""

import secrets
import shutil
import subprocess
import sys
import time
import traceback
from pathlib import Path

import pexpect

CHECKOUT = Path("/home/tester/spark-ha")
PASSWORD = secrets.token_hex()


def output(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def type_command(command):
    """Run a command in a new login session, and return its output. The command must succeed and ask for the password once."""
    print(f"[{time.monotonic():.0f} s] $ {command}")
    terminal = pexpect.spawn(
        "su", ["--login", "tester", "--session-command", f"cd {CHECKOUT} && {command}"], encoding="utf-8", timeout=None
    )
    terminal.logfile_read = sys.stdout
    terminal.expect_exact("password for tester: ")
    terminal.sendline(PASSWORD)
    assert terminal.expect_exact([pexpect.EOF, "password for tester: "]) == 0, f"{command} asked for the password twice"
    assert terminal.wait() == 0, f"{command} failed"
    return terminal.before


def main(form):
    print("Kernel", output("uname", "-r"))
    assert Path("/sys/module/apparmor/parameters/enabled").read_text() == "Y\n", "the guest has no AppArmor"
    assert Path("/sys/fs/cgroup/cgroup.controllers").exists(), "the guest has no cgroup v2"
    subprocess.run(["chpasswd"], input=f"tester:{PASSWORD}", text=True, check=True)
    if output("systemd-detect-virt") != "kvm":
        shutil.copy(CHECKOUT / "tests/vm/emulation.yml", CHECKOUT / "inventory/lab/group_vars/all/vm-emulation.yml")
    if form == "full":
        assert "HEALTHY: " in type_command("make cluster")
    else:
        assert "WARNING" not in type_command("make lab"), "make lab printed a warning"
        for path in ("templates", "daemons/sparkd", "tests/vm/sandboxes.py"):
            output("podman", "cp", CHECKOUT / path, "spark82:/opt")
        subprocess.run(["podman", "exec", "spark82", "python3", "-u", "/opt/sandboxes.py"], check=True)
    type_command("make down")
    assert not output("podman", "ps", "--all", "--quiet"), "make down left a container"


if __name__ == "__main__":
    if not Path("/etc/systemd/system/vm-test.service").exists():
        sys.exit("This script runs only in the guest of make vm-test.")
    try:
        main(sys.argv[1])
        print(f"vm-test: PASSED {time.monotonic():.0f} s after the boot")
    except Exception:
        subprocess.run(["journalctl", "--no-pager", "--lines=10", "--grep=apparmor=.DENIED"], check=False)
        traceback.print_exc()
        print("vm-test: FAILED")
