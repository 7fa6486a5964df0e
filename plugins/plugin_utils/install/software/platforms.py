"""The packages that provide Python, Java and the required programs, by distribution family. No I/O."""

import re
import shlex
from collections.abc import Sequence
from dataclasses import dataclass

TESTED = "tested"
SIMULATED = "simulated"
DOCUMENTED = "from documentation"
UNLISTED = "not listed"

MANAGERS = ("apt-get", "dnf", "zypper")
#: Maps a Debian package name to (the program that it provides, the package's name under other package managers where it differs).
PROGRAMS: dict[str, tuple[str, dict[str, str]]] = {
    "sudo": ("sudo", {}),
    "tar": ("tar", {}),
    "gzip": ("gzip", {}),
    "procps": ("ps", {"dnf": "procps-ng"}),
    "openssh-client": ("ssh", {"dnf": "openssh-clients", "zypper": "openssh-clients"}),
    "dbus": ("dbus", {"zypper": "dbus-1"}),
}


@dataclass(frozen=True)
class Package:
    """A package, the Python or Java version that it provides, and the interpreter or JAVA_HOME that it installs."""

    name: str
    version: str
    path: str


@dataclass(frozen=True)
class Platform:
    """One release of a distribution family.

    ``label`` says how well the release is tested. For a release that is not tested directly, ``evidence`` names the system that simulates
    it or the documentation that was consulted.

    ``pythons`` and ``javas`` are in the order of preference. A Python package of unknown version has an empty version.
    """

    name: str
    manager: str
    pythons: tuple[Package, ...]
    javas: tuple[Package, ...]
    label: str
    evidence: str = ""


def _default_python_package(version: str) -> tuple[Package, ...]:
    return (Package("python3", version, "/usr/bin/python3"),)


def _python_packages(*versions: str, dot: str = ".") -> tuple[Package, ...]:
    return tuple(Package(f"python{version.replace('.', dot)}", version, f"/usr/bin/python{version}") for version in versions)


def _java_packages(style: tuple[str, str], *versions: int) -> tuple[Package, ...]:
    return tuple(Package(style[0].format(version), str(version), style[1].format(version)) for version in versions)


# The package name and JAVA_HOME. These paths are stable across package updates.
_DEB = ("openjdk-{}-jre-headless", "/usr/lib/jvm/java-{}-openjdk-DEBARCH")
_EL = ("java-{}-openjdk-headless", "/usr/lib/jvm/jre-{}-openjdk")
_AMAZON = ("java-{}-amazon-corretto-headless", "/usr/lib/jvm/java-{}-amazon-corretto.MACHINE")
_SUSE = ("java-{}-openjdk-headless", "/usr/lib64/jvm/jre-{}-openjdk")
_STAND_IN = "Debian 11 with dnf and a local repository, without the vendor's packages, kernel, SELinux and FIPS mode"

#: The keys are the family and the major version of /etc/os-release.
PLATFORMS = {
    ("debian", "12"): Platform("Debian 12", "apt-get", _default_python_package("3.11"), _java_packages(_DEB, 17), TESTED),
    ("debian", "13"): Platform("Debian 13", "apt-get", _default_python_package("3.13"), _java_packages(_DEB, 21, 25), TESTED),
    # Ubuntu 22.04's package python3.11 is not used, because it is a release candidate.
    ("ubuntu", "22"): Platform("Ubuntu 22.04", "apt-get", (), _java_packages(_DEB, 21, 17), DOCUMENTED, "Ubuntu's package lists"),
    ("ubuntu", "24"): Platform(
        "Ubuntu 24.04", "apt-get", _default_python_package("3.12"), _java_packages(_DEB, 21, 17, 25), DOCUMENTED, "Ubuntu's package lists"
    ),
    ("ubuntu", "26"): Platform(
        "Ubuntu 26.04", "apt-get", _default_python_package("3.14"), _java_packages(_DEB, 21, 17, 25), DOCUMENTED, "Ubuntu's package lists"
    ),
    ("el", "8"): Platform(
        "RHEL family 8", "dnf", _python_packages("3.12", "3.11"), _java_packages(_EL, 21, 17), DOCUMENTED, "Red Hat's manuals"
    ),
    ("el", "9"): Platform("RHEL family 9", "dnf", _python_packages("3.12", "3.11"), _java_packages(_EL, 21, 17, 25), SIMULATED, _STAND_IN),
    ("el", "10"): Platform(
        "RHEL family 10", "dnf", _default_python_package("3.12"), _java_packages(_EL, 21, 25), DOCUMENTED, "Red Hat's manuals"
    ),
    ("amzn", "2023"): Platform(
        "Amazon Linux 2023", "dnf", _python_packages("3.12", "3.11"), _java_packages(_AMAZON, 21, 17, 25), DOCUMENTED, "Amazon's manuals"
    ),
    ("sles", "15"): Platform(
        "SLES 15", "zypper", _python_packages("3.11", dot=""), _java_packages(_SUSE, 21, 17), DOCUMENTED, "SUSE's manuals"
    ),
    ("sles", "16"): Platform(
        "SLES 16", "zypper", _python_packages("3.13", dot=""), _java_packages(_SUSE, 21, 17, 25), DOCUMENTED, "SUSE's manuals"
    ),
}
#: The package names that are tried on any other distribution.
_USUAL = {
    "apt-get": (_default_python_package(""), _java_packages(_DEB, 21, 17, 25)),
    "dnf": (_default_python_package("") + _python_packages("3.12", "3.11"), _java_packages(_EL, 21, 17, 25)),
    "zypper": (_python_packages("3.13", "3.11", dot=""), _java_packages(_SUSE, 21, 17, 25)),
    "": ((), ()),
}
#: Both the ID in /etc/os-release and Ansible's fact "distribution" in lower case are listed.
_FAMILIES = {
    **dict.fromkeys(("rhel", "redhat", "rocky", "almalinux", "centos", "ol", "oraclelinux"), "el"),
    **dict.fromkeys(("sles_sap", "opensuse-leap", "opensuse leap"), "sles"),
    "amazon": "amzn",
}


def select_platform(distribution: str, version: str, machine: str, managers: Sequence[str] = MANAGERS) -> Platform:
    """Return the platform of a host. If the host has no package manager, the platform has no packages."""
    family = _FAMILIES.get(distribution.lower(), distribution.lower())
    row = PLATFORMS.get((family, version.partition(".")[0]))
    if row is None or row.manager not in managers:
        manager = next((name for name in MANAGERS if name in managers), "")
        label, evidence = (row.label, row.evidence) if row else (UNLISTED, "")
        row = Platform(row.name if row else f"{distribution} {version}".strip(), manager, *_USUAL[manager], label, evidence)
    architecture = {"x86_64": "amd64", "aarch64": "arm64", "ppc64le": "ppc64el"}.get(machine, machine)
    javas = (Package(java.name, java.version, java.path.replace("DEBARCH", architecture).replace("MACHINE", machine)) for java in row.javas)
    return Platform(row.name, row.manager, row.pythons, tuple(javas), row.label, row.evidence)


def translate_debian_package_name(name: str, manager: str) -> str:
    """Return a package manager's name for a Debian package."""
    return PROGRAMS[name][1].get(manager, name) if name in PROGRAMS else name


def package_status_command(manager: str, names: Sequence[str]) -> str:
    """Return the command that prints the status of packages for `parse_installed_packages`."""
    if manager == "apt-get":
        return shlex.join(["dpkg-query", "--show", "--showformat=${db:Status-Abbrev}|${Package}\\n", *names])
    return shlex.join(["rpm", "--query", "--queryformat=ii |%{NAME}\\n", *names])


def parse_installed_packages(output: str) -> set[str]:
    """Return the packages that are completely installed, including held packages."""
    lines = [line.partition("|") for line in output.splitlines()]
    return {name.strip() for state, separator, name in lines if separator and state[1:2] == "i"}


#: How long a command waits for another program's lock. After a first boot, unattended-upgrades can hold apt's locks for minutes.
LOCK_WAIT_S = 600
#: A failed `install_command` prints this marker and sshd's errors if sshd does not work after the installation.
SSHD_FAILED = "spark-ha|sshd -t failed"

# Package managers run as shell commands. Ansible's package modules need Python bindings that exist only for the default Python.
# NEEDRESTART_SUSPEND disables the needrestart tool, which would restart the cluster's services without checking that this is safe.
_ENVIRONMENT = "umask 022; exec </dev/null; export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 LC_ALL=C\n"
# apt-get has no option to wait for the lock of the package lists.
_APT = """deadline=$(($(date +%s) + lock_wait_s))
apt_get() {
  while :; do
    code=0
    output=$(apt-get -q -y -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1) || code=$?
    case $output in *"Could not get lock"*) [ $code != 0 ] && [ "$(date +%s)" -lt $deadline ] && sleep 2 && continue ;; esac
    printf '%s\\n' "$output" >&2
    return $code
  done
}
"""
_ZYPPER = "export ZYPP_LOCK_TIMEOUT=$lock_wait_s\n"
# Before RHEL 9.4, sshd rejects every login after OpenSSL has moved to another minor version, and no package dependency prevents that.
# The query ignores excludes, so that the installation fails if OpenSSH is held back. Exact versions make every dnf version upgrade.
_DNF_INSTALL = f"""protected=$(rpm --query --all --queryformat='%{{NAME}},')
run_dnf() {{ dnf --setopt=install_weak_deps=False "--setopt=protected_packages=$protected" "$@"; }}
dnf_install() {{
  dnf -y makecache >/dev/null 2>&1  # The dry run below would reject the repositories' new keys.
  case $(run_dnf --assumeno install "$@" 2>&1) in
    *" openssl-libs "*) ;;
    *) run_dnf -y install "$@"; return ;;
  esac
  upgrades=$(dnf -q -y --setopt=disable_excludes=all repoquery --upgrades --latest-limit=1 'openssh*') || return
  run_dnf -y install "$@" $(printf '%s\\n' "$upgrades" | grep '^openssh') || return
  PATH=$PATH:/usr/sbin
  command -v sshd >/dev/null || return 0
  errors=$(sshd -t 2>&1) || {{ echo "{SSHD_FAILED} $errors"; return 1; }}
}}
"""


def _package_command_preamble(manager: str, lock_wait_s: int) -> str:
    """Return the start of a package manager's command. dnf waits for its locks by default."""
    waiting = {"apt-get": _APT, "zypper": _ZYPPER}.get(manager, "")
    return f"{_ENVIRONMENT}lock_wait_s={lock_wait_s:d}\n{waiting}"


def install_command(manager: str, names: Sequence[str], cache_valid_s: int, lock_wait_s: int = LOCK_WAIT_S) -> str:
    """Return the command that installs packages without their recommended packages. It fails instead of removing a package."""
    preamble = _package_command_preamble(manager, lock_wait_s)
    packages = shlex.join(names)
    # dnf and zypper fail on a conflict, but they remove a package that a new package obsoletes. Neither has an option like --no-remove.
    if manager == "dnf":
        # Without -q, dnf reports the repositories that it has skipped, which `is_unknown_package_error` needs.
        return f"{preamble}{_DNF_INSTALL}dnf_install {packages}"
    if manager == "zypper":
        install = "zypper --quiet --non-interactive install --no-recommends"
        guard = f'plan=$({install} --dry-run {packages}); case $plan in *REMOVED:*) echo "$plan"; exit 1 ;; esac'
        # Exit codes 102 and 103 recommend a restart, and 106 reports that an unrelated repository was skipped.
        return f"{preamble}{guard}; {install} {packages} || case $? in 102|103|106) ;; *) exit 1 ;; esac"
    install = f"apt_get --no-install-recommends --no-remove install {packages}"
    current = f"[ $(($(date +%s) - $(stat -c %Y /var/lib/apt/lists || echo 0))) -lt {cache_valid_s:d} ]"
    return f"{preamble}{current} && {install} || {{ apt_get update; {install}; }}"


def is_openssh_upgrade_blocked(output: str) -> bool:
    """Return whether `install_command` failed because dnf's configuration prevents the necessary upgrade of OpenSSH."""
    return "filtered out by exclude filtering for argument: openssh" in output


def find_package_lock_holder(output: str) -> str:
    """Return the process whose lock made a package manager's command fail, or "" if the command did not fail for a lock."""
    match = re.search(r"(?:It is held by process|is locked by the application with pid) (\d+(?: \(.*?\))?)", output)
    if match:
        return f"process {match[1]}"
    return "another process" if "Could not get lock" in output else ""


_CONFLICTS = (
    r"REMOVED:\r?\n((?: .*\n)+)",  # apt-get and zypper
    r"removing the following protected packages: (.+)",  # dnf
    r"problem with installed package (\S+)",  # dnf
    r"deinstallation of (\S+)",  # zypper
)


def parse_conflicting_packages(output: str) -> list[str]:
    """Return the installed packages that a failed `install_command` would have had to remove."""
    return sorted({name for pattern in _CONFLICTS for names in re.findall(pattern, output) for name in names.replace(",", " ").split()})


_UNKNOWN_PACKAGE = (
    "Unable to locate package",  # apt-get
    "has no installation candidate",  # apt-get
    "Couldn't find any package by",  # apt-get, for a name with a dot
    "No match for argument",  # dnf
    "Unable to find a match",  # dnf
    "No provider of",  # zypper
)
_UNREAD_REPOSITORY = (
    "Failed to fetch",  # apt-get
    "GPG error",  # apt-get
    "Failed to download metadata",  # dnf
    "Ignoring repositories",  # dnf
    "Skipping repository",  # zypper
)


def is_unknown_package_error(output: str) -> bool:
    """Return whether a failed `install_command` has read all repositories, and none of them has the package."""

    def reports_unknown_package(text: str) -> bool:
        return any(message in text for message in _UNKNOWN_PACKAGE)

    if any(message in output for message in _UNREAD_REPOSITORY):
        return False
    # apt-get runs up to three times. The first run may lack the package only because its lists are old.
    apt_errors = [line for line in output.splitlines() if line.startswith("E: ")]
    return reports_unknown_package(output) and all(map(reports_unknown_package, apt_errors))


def upgrade_command(manager: str, lock_wait_s: int = LOCK_WAIT_S) -> str:
    """Return the command that upgrades all packages."""
    commands = {
        "apt-get": "apt_get update && apt_get dist-upgrade",
        "dnf": "dnf -q -y --refresh upgrade",
        "zypper": "zypper --quiet --non-interactive update || case $? in 102|103) ;; *) exit 1 ;; esac",
    }
    return _package_command_preamble(manager, lock_wait_s) + commands[manager]


def versions_checksum_command(manager: str) -> str:
    """Return the command that prints a checksum of all installed package versions."""
    return f"{'dpkg-query --show' if manager == 'apt-get' else 'rpm --query --all'} | sort | cksum"
