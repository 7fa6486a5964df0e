"""The commands for apt-get, dnf and zypper, and the interpretation of their output."""

import fcntl
import os
import shutil
import socket
from pathlib import Path

import pytest
from ansible.utils.display import Display
from runtime_hosts import (
    PYTHON_ARCHIVE,
    OldRocky,
    host,
    shell,
    wanted,
)

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import platforms
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.provision import SshdError


@pytest.mark.parametrize(("exit_code", "succeeds"), [(0, True), (106, True), (104, False)])
def test_zypper_exit_codes(tmp_path: Path, exit_code: int, succeeds: bool) -> None:
    done = shell(platforms.install_command("zypper", ["tar"], 0), tmp_path, zypper=f"exit {exit_code}")
    assert (done.returncode == 0) is succeeds


ZYPPER_PLAN = "The following package is going to be REMOVED:\n  rival\n\n1 new package to install, 1 to remove.\n"


def test_zypper_installs_nothing_if_it_would_remove_a_package(tmp_path: Path) -> None:
    zypper = f'case "$*" in *--dry-run*) echo "{ZYPPER_PLAN}" ;; *) echo installed ;; esac'
    done = shell(platforms.install_command("zypper", ["tar"], 0), tmp_path, zypper=zypper)
    assert (done.returncode, platforms.parse_conflicting_packages(done.stdout)) == (1, ["rival"]) and "installed" not in done.stdout


def test_dnf_protects_all_installed_packages(tmp_path: Path) -> None:
    done = shell(platforms.install_command("dnf", ["tar"], 0), tmp_path, rpm="echo bash,rival,", dnf='echo "$@"')
    assert "--setopt=protected_packages=bash,rival," in done.stdout.split()


@pytest.mark.parametrize(
    ("output", "names"),
    [
        ("The following packages will be REMOVED:\r\n  a b\r\n  c\r\nThe following NEW packages will be installed:\r\n  d\r\n", "a b c"),
        (" Problem: The operation would result in removing the following protected packages: a, b\n", "a b"),
        (" Problem: problem with installed package a-1-1.noarch\n  - conflicting requests\n", "a-1-1.noarch"),
        (" Solution 1: deinstallation of a-1-1.noarch\n Solution 2: do not install d-1-1.noarch\n", "a-1-1.noarch"),
        ("E: Unable to locate package d\n", ""),
    ],
)
def test_conflicting_packages_are_found_in_the_output(output: str, names: str) -> None:
    assert platforms.parse_conflicting_packages(output) == names.split()


@pytest.mark.parametrize(("age", "exit_code", "calls"), [(5, 0, "tar"), (5, 100, "tar update tar"), (500, 0, "update tar")])
def test_apt_updates_its_lists_only_when_necessary(tmp_path: Path, age: int, exit_code: int, calls: str) -> None:
    apt_get = f'for last; do :; done; echo "$last" >>{tmp_path}/calls; exit {exit_code}'
    shell(platforms.install_command("apt-get", ["tar"], 60), tmp_path, apt_get=apt_get, date=f"echo {age}", stat="echo 0")
    assert (tmp_path / "calls").read_text().split() == calls.split()


@pytest.mark.parametrize(
    ("output", "is_unknown"),
    [
        ("E: Unable to locate package p3.9\r\nE: Couldn't find any package by glob 'p3.9'\r\n", True),
        ("E: Package 'p' has no installation candidate\n", True),
        ("No match for argument: p\nError: Unable to find a match: p\n", True),
        ("No provider of 'p' found.\n", True),
        ("E: Could not get lock /var/lib/apt/lists/lock\nE: Unable to locate package p\n", False),
        ("W: Failed to fetch http://mirror.example.com/InRelease\nE: Unable to locate package p\n", False),
        ("E: Unable to locate package p\nE: You don't have enough free space\n", False),
        ("Error: Failed to download metadata for repo 'a'\nIgnoring repositories: a\nNo match for argument: p\n", False),
        ("Warning: Skipping repository 'a' because of the above error.\nNo provider of 'p' found.\n", False),
        ("Could not get lock", False),
    ],
)
def test_a_package_is_unknown_only_if_all_repositories_were_read(output, is_unknown):
    assert platforms.is_unknown_package_error(output) is is_unknown


def run_dnf(directory, plan, sshd="exit 0", repoquery="echo Updating repositories; echo openssh-server-0:9.9p1-7.el9.x86_64"):
    """Install python3.12 with a mock of dnf. Return the result, and the packages of each real transaction."""
    dnf = f"""case "$*" in
      *--assumeno*) echo "{plan}"; exit 1 ;;
      *repoquery*) {repoquery} ;;
      *" install "*) echo "$*" | sed 's/.* install //' >>{directory}/transactions ;;
    esac"""
    (directory / "transactions").touch()
    done = shell(platforms.install_command("dnf", ["python3.12"], 0), directory, rpm="echo bash,", dnf=dnf, sshd=sshd)
    return done, (directory / "transactions").read_text().splitlines()


UPGRADES_OPENSSL = "Upgrading:\n openssl-libs  x86_64  1:3.5.1-3.el9  baseos  2.3 M"


def test_dnf_upgrades_openssh_only_together_with_openssl(tmp_path):
    run_dnf(tmp_path, "Installing:\n python3.12  x86_64", sshd="exit 1")
    done, transactions = run_dnf(tmp_path, UPGRADES_OPENSSL)
    assert (done.returncode, transactions) == (0, ["python3.12", "python3.12 openssh-server-0:9.9p1-7.el9.x86_64"])


def test_dnf_does_not_upgrade_openssl_if_the_query_for_openssh_fails(tmp_path):
    done, transactions = run_dnf(tmp_path, UPGRADES_OPENSSL, repoquery="exit 1")
    assert (done.returncode, transactions) == (1, [])


def test_a_broken_sshd_stops_the_run_although_an_archive_could_replace_the_package(tmp_path):
    done, _ = run_dnf(tmp_path, UPGRADES_OPENSSL, sshd="echo OpenSSL version mismatch >&2; exit 255")
    assert done.returncode == 1
    rocky = OldRocky()
    rocky.error = done.stdout
    with pytest.raises(SshdError, match="sshd -t now fails: OpenSSL version mismatch"):
        rocky.find_or_install_runtime("python", wanted(**PYTHON_ARCHIVE))


def test_an_excluded_openssh_stops_the_run_instead_of_selecting_another_python():
    rocky = OldRocky()
    rocky.error = (
        "All matches were filtered out by exclude filtering for argument: openssh-0:2-1.noarch\n"
        "Error: Unable to find a match: openssh-0:2-1.noarch"
    )
    with pytest.raises(ValueError, match="OpenSSH is excluded or locked"):
        rocky.find_or_install_runtime("python", wanted())
    assert rocky.installs == ["python3.12"]


APT_LOCK = "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 812 (apt-get)"
ZYPPER_LOCK = "System management is locked by the application with pid 812 (zypper)."


@pytest.mark.parametrize("command", [platforms.install_command("apt-get", ["tar"], 0), platforms.upgrade_command("apt-get")])
def test_apt_repeats_a_command_until_the_lock_is_free(tmp_path, command):
    apt_get = f'echo >>{tmp_path}/calls; [ $(wc -l <{tmp_path}/calls) -gt 3 ] || {{ echo "{APT_LOCK}" >&2; exit 100; }}'
    done = shell(command, tmp_path, apt_get=apt_get, sleep="")
    assert (done.returncode, done.stderr.strip()) == (0, "")
    assert len((tmp_path / "calls").read_text()) == 5


@pytest.fixture
def real_apt(tmp_path, monkeypatch):
    """Give this machine's apt-get an empty state, and `tmp_path`/sources.list as its only source."""
    if not shutil.which("apt-get"):
        pytest.skip("not applicable: this system has no apt-get")
    (tmp_path / "lists/partial").mkdir(parents=True)
    (tmp_path / "status").touch()
    (tmp_path / "sources.list").touch()
    settings = [f'{name} "{tmp_path}";' for name in ("Dir::State", "Dir::Cache", "Dir::Etc")]
    settings += [f'Dir::State::status "{tmp_path}/status";', 'Acquire::Retries "0";', 'Acquire::http::Proxy "DIRECT";']
    (tmp_path / "apt.conf").write_text("\n".join(settings))
    monkeypatch.setenv("APT_CONFIG", str(tmp_path / "apt.conf"))


def test_a_package_is_not_unknown_if_the_real_apt_cannot_reach_its_mirror(tmp_path, real_apt):
    command = platforms.install_command("apt-get", ["spark-ha-absent"], 0)
    assert platforms.is_unknown_package_error(shell(command, tmp_path).stderr)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        (tmp_path / "sources.list").write_text(f"deb http://127.0.0.1:{closed.getsockname()[1]}/ stable main\n")
        done = shell(command, tmp_path)
    assert "Connection refused" in done.stderr and not platforms.is_unknown_package_error(done.stderr)


def test_the_real_apt_names_the_holder_of_the_lock_after_the_timeout(tmp_path, real_apt):
    with (tmp_path / "lists/lock").open("w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        done = shell(platforms.install_command("apt-get", ["spark-ha-absent"], 0, lock_wait_s=0), tmp_path)
    assert done.returncode == 100
    assert platforms.find_package_lock_holder(done.stderr).startswith(f"process {os.getpid()} (")


@pytest.mark.parametrize(("release", "error"), [("debian 12", APT_LOCK), ("sles 15.6", ZYPPER_LOCK)])
def test_a_wait_for_a_lock_and_its_timeout_name_the_holder(monkeypatch, release, error):
    messages = []
    monkeypatch.setattr(Display(), "display", messages.append)
    commands = []
    locked = OldRocky()
    locked.state = host(release)
    locked.run_shell_command = lambda command: commands.append(command) or (100, error)
    with pytest.raises(ValueError, match="within 600 s, because process 812"):
        locked.install_packages(["haproxy"])
    assert ["lock_wait_s=600" in command for command in commands[1:]] == [False, True]
    assert len(messages) == 1 and "held by process 812" in messages[0]
