"""A new user's first runs, each of which follows the advice of the previous error. The tests depend on their order."""

import re
import shlex
import shutil
import socket
import sys
from pathlib import Path

import pytest
from labs import GATEWAY, ROOT
from support import readme
from versions.pythons import inventory_entry

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software import python_builds

WITHOUT_LOCK = "lock_enabled=false"
#: Holds the lock of apt's package lists, as apt-daily does after a boot, until the file /run/release-apt exists.
HOLD_APT_LOCK = """
import fcntl, os, time
lock = open("/var/lib/apt/lists/lock", "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
while not os.path.exists("/run/release-apt"):
    time.sleep(0.1)
"""


def accepts_connections(address, port):
    try:
        socket.create_connection((address, port), timeout=3).close()
    except OSError:
        return False
    return True


def write_bundle(lab, with_password):
    lab.bundles.mkdir(exist_ok=True)
    lab.play("playbooks/client.yml", with_password, "-e", f"client_name=ada client_dir={lab.bundles / 'ada'}")


def test_unknown_host_keys_get_the_advice_to_verify_them(lab, with_password):
    # Without the default ssh_args, no earlier connection is reused.
    options = '{"ansible_ssh_args": "-o BatchMode=yes", "ansible_ssh_common_args": "-o UserKnownHostsFile=/dev/null"}'
    output = lab.play("site.yml", with_password, "-e", options, succeeds=False)
    assert "verify the fingerprint" in output and WITHOUT_LOCK not in output


def test_a_missing_sudo_password_gets_the_advice_to_pass_it(lab):
    output = lab.play("site.yml", succeeds=False)
    assert "--ask-become-pass" in output and WITHOUT_LOCK not in output


def test_a_wrong_sudo_password_gets_the_advice_to_check_it(lab):
    output = lab.play("site.yml", "-e", "ansible_become_password=wrong", succeeds=False)
    assert "check the sudo password" in output and WITHOUT_LOCK not in output


def test_the_printed_firewall_rules_are_few_and_keep_runtime_rules(lab, with_password):
    lab.on_host("spark-b", "firewall-cmd --add-port=9999/tcp")
    output = lab.play_verbatim("site.yml", with_password, succeeds=False)
    configured = set()
    for hosts, commands in re.findall(r"run as root on (.*):\n((?: *(?:for|ufw) .*\n)+)", output):
        for host in hosts.split(", "):
            lab.on_host(host, commands.replace("CLIENT_NETWORK", GATEWAY))
            configured.add(host)
    assert configured == set(lab.hosts)
    assert len(re.findall(r"(?m)^ufw allow", lab.on_host("spark-a", "ufw show added"))) == 1 + 3 + 1  # ssh, the hosts and the clients
    running_rules = lab.on_host("spark-b", "firewall-cmd --list-rich-rules").splitlines()
    assert len(running_rules) == 3 + 2  # the hosts and the clients' ports
    assert sorted(running_rules) == sorted(lab.on_host("spark-b", "firewall-cmd --permanent --list-rich-rules").splitlines())
    assert "9999/tcp" in lab.on_host("spark-b", "firewall-cmd --list-ports")


def test_the_deployment_waits_for_apts_lock_and_succeeds(lab, with_password):
    # The lock is released when the second attempt starts, which is the first command that waits.
    release = "until grep -qsa 'lock_wait_s=[6]00' /proc/[0-9]*/cmdline; do sleep 1; done; sleep 5; touch /run/release-apt"
    lab.on_host("spark-c", "rm -f /run/release-apt /var/lib/apt/lists/*_*")  # A new host has no package lists.
    lab.on_host("spark-c", shlex.join(["systemd-run", "python3", "-c", HOLD_APT_LOCK]))
    lab.on_host("spark-c", shlex.join(["systemd-run", "sh", "-c", release]))
    output = lab.play("site.yml", with_password)
    assert re.search(r"spark-c: waiting up to 600 s for the lock of apt-get, held by process \d+ \(python3\)", output)
    assert "DEPRECATION" not in output


def test_the_readmes_job_runs_on_executors_from_the_controller(lab, with_password):
    write_bundle(lab, with_password)
    command, shown = readme.first_job()
    assert lab.submit(*command.removeprefix("sparkd submit").split()) == shown
    # Only a job that uses executors registers an application with the master.
    assert "sales report" in [application["name"] for application in lab.client.applications()]


def test_clients_reach_only_their_ports(lab):
    for address in lab.hosts.values():
        assert [port for port in (2181, 6066, 7077, 8080, 8081) if accepts_connections(address, port)] == [6066, 8080]


@pytest.fixture
def checkout_with_local_build(lab):
    """A copy of the checkout whose pinned build of Python 3.12 is a local archive from conda-forge."""
    entry = inventory_entry("3.12")
    checkout = lab.directory / "checkout"
    shutil.rmtree(checkout, ignore_errors=True)
    shutil.copytree(ROOT, checkout, symlinks=True, ignore=lambda directory, names: hidden(names) if directory == str(ROOT) else [])
    (checkout / ".venv").symlink_to(sys.prefix)
    with (checkout / "plugins/module_utils/install/software/python_builds.py").open("a") as file:
        file.write(f"archive_urls = lambda *_: [{Path(entry['archive']).as_uri()!r}]\n")
        file.write(f"archive_checksum = lambda version, _: {entry['checksum']!r} if version == '3.12' else 'sha256:' + '0' * 64\n")
    return checkout


def hidden(names):
    return [name for name in names if name.startswith(".")]


def test_separate_users_run_a_job_on_the_pinned_python(lab, with_password, checkout_with_local_build, tmp_path):
    # Debian 13 has no package of Python 3.12.
    lab.set_variables({"python_version": "3.12", "spark_separate_users": True, "spark_web_users": {"ada": {"role": "submitter"}}})
    output = lab.play("site.yml", with_password, checkout=checkout_with_local_build)
    assert f"python-build-standalone {python_builds.FULL_VERSIONS['3.12']}" in output
    check = "import os, sys; print(sys.version_info[:2], hasattr(os, 'memfd_create'))"
    assert lab.on_host("spark-a", shlex.join(["/opt/spark-ha/python3", "-c", check])) == "(3, 12) False\n"

    write_bundle(lab, with_password)
    project = shutil.copytree(ROOT / "examples/sales", tmp_path / "sales", ignore=shutil.ignore_patterns("out"))
    lab.submit("--follow", "--working-dir", project, "--output", "out", "--py", "main.py")
    (result,) = project.glob("out/part-*.csv")
    assert result.read_text().split() == ["city,total", "Lima,270", "Nairobi,320", "Osaka,370", "Oslo,250"]
    assert lab.submit("--follow", "--", "id", "--user", "--name") != "spark"
