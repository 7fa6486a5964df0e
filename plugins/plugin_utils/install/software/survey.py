"""Build the shell script that inspects a host before it has a usable Python, and parse the script's output. No I/O."""

import re
import shlex
from collections.abc import Mapping, Sequence
from typing import Any

from ....module_utils.install.downloads.sparkd_tree import PYTHONS
from . import platforms

#: The directory of the links "python3" and "java", and of the unpacked archives.
ROOT = "/opt/spark-ha"
PYTHON_LINK = f"{ROOT}/python3"

type Survey = Mapping[str, Any]

# This code must run on every Python 3, so that the version of an old interpreter can be reported.
_PYTHON_CHECK = """import importlib.util as u, os, sys
public = True
for p in os.path.abspath(sys.executable), os.path.realpath(sys.executable):
  while p.strip("/"): p, public = os.path.dirname(p), public and os.stat(p).st_mode & 1
complete = all(map(u.find_spec, ("asyncio", "_ssl", "zlib")))
print("%d.%d|%s" % (sys.version_info[0], sys.version_info[1], "a pre-release" if sys.version_info[3] != "final" else
  "without asyncio, ssl or zlib" if not complete else "" if public else "not accessible to other users"))"""
#: The defect that `_PYTHON_CHECK` reports for an interpreter in a private directory.
PRIVATE = "not accessible to other users"

_SCRIPT = r"""exec </dev/null 2>/dev/null; cd /; PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin
say() { (IFS='|'; printf '\nspark-ha|%s\n' "$*"); }
(for file in /etc/os-release /usr/lib/os-release; do [ -r $file ] && . $file && break; done
 say distribution "$ID"; say version "$VERSION_ID")
say machine "$(uname -m)"; say uid "$(id -u)"
set -- $(getconf GNU_LIBC_VERSION); say glibc "$2"
[ -d /run/systemd/system ] && { set -- $(systemctl --version); say systemd "$2"; }
for name in $programs; do command -v "$name" >/dev/null && say programs "$name"; done
for path in /lib/systemd/system/dbus.socket /usr/lib/systemd/system/dbus.socket; do [ -e $path ] && say programs dbus && break; done
read -r value </proc/sys/crypto/fips_enabled && say fips "$value"
[ -e /sys/fs/selinux/enforce ] && say selinux "$(cat /sys/fs/selinux/enforce)"
systemctl is-active --quiet fapolicyd && say fapolicyd 1
check_python() { path=$(command -v "$1") && [ -x "$path" ] && say pythons "$("$path" -I -c "$check" || echo '|broken')" "$1"; }
check_java() {
  [ -x "$1/bin/java" ] || return
  value=$(sed -n 's/^JAVA_VERSION="\([0-9]*\).*/\1/p' "$1/release")
  say javas "${value:-$("$1/bin/java" -version 2>&1 | sed -n 's/.* version "\([0-9]*\).*/\1/p')}" "$1"
}
value=$(readlink "$root/python3") && { say python_link "$value"; check_python "$value"; }
for path in "$root"/python-*/bin/python3; do check_python "$path"; done
value=$(readlink "$root/java") && { say java_link "$value"; check_java "$value"; }
for path in $java_homes "$root"/java-*; do check_java "$path"; done
value=$(command -v java) && value=$(readlink -f "$value") && check_java "${value%/bin/java}"
"""
#: Names without a version number, such as default-java, are omitted because their target changes with the system's default.
_JAVA_HOMES = "/usr/lib/jvm/*[0-9]* /usr/lib64/jvm/*[0-9]* /usr/java/*[0-9]*"


def system_python_paths() -> list[str]:
    """Return the paths at which a Python is searched for, in the order of preference."""
    names = ["python3", *(f"python{version}" for version in sorted(PYTHONS, key=lambda version: version != "3.12"))]
    return [f"{directory}/{name}" for directory in ("/usr/bin", "/usr/local/bin") for name in names]


def build_survey_script(pythons: Sequence[str] = (), labelled: Sequence[str] = (), root: str = ROOT) -> str:
    """Return the script. It also checks the interpreters ``pythons``, and the SELinux labels of the paths ``labelled``."""
    programs = [*platforms.MANAGERS, *(program for program, _ in platforms.PROGRAMS.values())]
    variables = {"root": root, "programs": " ".join(programs), "check": _PYTHON_CHECK, "java_homes": _JAVA_HOMES}
    lines = [f"{name}={shlex.quote(value)}" for name, value in variables.items()]
    lines += [_SCRIPT, *(shlex.join(["check_python", path]) for path in dict.fromkeys([*system_python_paths(), *pythons]) if path)]
    for path in map(shlex.quote, labelled):
        lines.append(f'[ -e /sys/fs/selinux/enforce ] && say labels "$(matchpathcon -n {path} | cut -d: -f3)" {path}')
    return "\n".join([*lines, "say complete 1"])


def parse_survey(output: str) -> dict[str, Any] | None:
    """Return the survey in the script's output, or None if the script did not finish.

    ``pythons`` maps each interpreter to its minor version and its defect, which is empty if the interpreter is usable.
    ``javas`` maps each JAVA_HOME to its major version, and ``labels`` maps each path to its SELinux type.
    """
    texts = ("distribution", "version", "machine", "uid", "glibc", "systemd", "fips", "selinux", "fapolicyd", "python_link", "java_link")
    found: dict[str, Any] = {**dict.fromkeys(texts, ""), "programs": [], "pythons": {}, "javas": {}, "labels": {}}
    for line in output.splitlines():
        marker, _, rest = line.partition("|")
        if marker != "spark-ha":
            continue  # Login scripts may print anything.
        key, _, value = rest.partition("|")
        if key == "pythons" and value.count("|") >= 2:
            version, defect, path = value.split("|", 2)
            found[key][path] = [version, defect]
        elif key in ("javas", "labels"):
            detail, _, path = value.partition("|")
            found[key][path] = detail
        elif key == "programs":
            found[key].append(value)
        elif key in texts:
            found[key] = value
        elif key == "complete":
            return found
    return None


#: Prints the host's names and IPv4 addresses for `parse_address_facts`.
ADDRESS_COMMAND = (
    'PATH=$PATH:/usr/sbin:/sbin; echo "spark-ha-names $(uname -n) $(hostname -f 2>/dev/null)"; ip -4 -o address; ip -4 route show default'
)


def parse_address_facts(output: str) -> dict[str, Any]:
    """Parse the output of `ADDRESS_COMMAND` into host name and IPv4 facts, with the same keys as Ansible's setup module."""
    facts: dict[str, Any] = {}
    if names := re.search(r"^spark-ha-names (\S+) ?(\S*)", output, re.MULTILINE):
        fqdn = names[2] or names[1]
        facts |= {"nodename": names[1], "hostname": names[1].partition(".")[0], "fqdn": fqdn, "domain": fqdn.partition(".")[2]}
    addresses = re.findall(r"^\d+: (\S+)\s+inet ([\d.]+)", output, re.MULTILINE)
    facts["all_ipv4_addresses"] = [address for _, address in addresses if not address.startswith("127.")]
    for device, address in addresses:
        facts.setdefault(device.replace("-", "_"), {"device": device, "ipv4": {"address": address}})
    if (route := re.search(r"^default .*?dev (\S+)", output, re.MULTILINE)) and (default := facts.get(route[1].replace("-", "_"))):
        facts["default_ipv4"] = {"interface": route[1], **default["ipv4"]}
    return {f"ansible_{name}": value for name, value in facts.items()}


def host_platform(survey: Survey) -> platforms.Platform:
    """Return the platform of a surveyed host."""
    return platforms.select_platform(survey["distribution"], survey["version"], survey["machine"], survey["programs"])


def packages_for_missing_programs(survey: Survey, packages: Sequence[str]) -> list[str]:
    """Return the packages of `platforms.PROGRAMS` whose program the host lacks."""
    return [name for name in packages if name in platforms.PROGRAMS and platforms.PROGRAMS[name][0] not in survey["programs"]]
