"""Select the source of a host's Python and Java: an existing installation, else a package, else an archive. No I/O."""

import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ....module_utils import atomic_files
from ....module_utils.install.downloads.sparkd_tree import PYTHONS
from ....module_utils.install.software import python_builds
from ....module_utils.option_values import as_int
from ....module_utils.sparkd.shared.versions import parse_version, spark_supports_python
from . import survey as surveys
from .platforms import Package
from .survey import PYTHON_LINK, ROOT, Survey

#: The oldest Python that runs this collection's modules.
MIN_MODULE_PYTHON = (3, 11)

#: What goes wrong if hosts have different versions of a runtime.
MIXED_VERSION_EFFECTS = {
    "python": "PySpark fails if a driver and its executors use different minor versions.",
    "java": "A jar that is compiled for the newer Java fails on the other hosts.",
}

#: The start of a pinned build's directory name. It identifies such a build even after a new release has pinned another.
_PINNED_NAME = "python-pinned"

type Request = Mapping[str, Any]


@dataclass(frozen=True)
class Plan:
    """How a host gets a runtime (Python or Java).

    ``found`` is the path of a suitable runtime that is already installed. If it is empty, ``packages`` are tried, and then ``archive``.
    A runtime's path is the interpreter for Python, and JAVA_HOME for Java. ``directory`` is where the archive is unpacked.
    If the archive is a pinned build of python_builds.py and not the user's archive, ``pinned_version`` is its minor version.
    """

    found: str = ""
    packages: tuple[Package, ...] = ()
    archive: str = ""
    directory: str = ""
    pinned_version: str = ""

    @property
    def expected_path(self) -> str:
        """The runtime's path: the installed runtime, else the first package's, else the archive's. It is empty if there is none."""
        return self.found or (self.packages[0].path if self.packages else self.archive)

    @property
    def source_description(self) -> str:
        """The installation source that is tried first, for use in messages."""
        if self.packages:
            return f"the package {self.packages[0].name}"
        archive = f"the pinned build of Python {python_builds.FULL_VERSIONS[self.pinned_version]}" if self.pinned_version else "the archive"
        return f"{archive} into {self.directory}"

    @property
    def uses_pinned_build(self) -> bool:
        """Whether the host has no other source than the pinned build."""
        return bool(self.pinned_version) and self.expected_path == self.archive


def runtime_requirements(get: Callable[[str], Any], lines: Mapping[str, Mapping[str, Any]], root: str = ROOT) -> dict[str, Any]:
    """Return the Python and Java requirements from a host's variables. Archive URLs are omitted, because they may contain passwords."""
    versions = [str(version) for version in (get("spark_version"), *(get("spark_extra_versions") or ()))]
    minor_versions = [".".join(version.split(".")[:2]) for version in versions]
    supported = [{int(major) for major in lines[line]["java"]} for line in minor_versions if line in lines]
    java_version = as_int(get("java_version")) or 0
    return {
        "root": root,
        "spark": minor_versions,
        "cache_dir": str(get("cluster_cache_dir") or ""),
        "bundle": str(get("cluster_bundle") or ""),
        "python": _allowed_pythons(get, minor_versions[0]),
        "java": [str(major) for major in sorted(set.intersection(*supported) if supported else ()) if java_version in (0, major)],
        **{f"{kind}_checksum": str(get(f"{kind}_archive_checksum") or "") if get(f"{kind}_archive") else "" for kind in ("python", "java")},
    }


def _allowed_pythons(get: Callable[[str], Any], spark_minor_version: str) -> list[str]:
    """Return the Python versions that a host may use.

    Extra Spark versions do not restrict them, because their jobs can select an extra Python, and all other jobs would have to change too.
    """
    requested = str(get("python_version") or "")
    if requested:
        return [version for version in PYTHONS if version == requested]
    pyspark_interpreter = get("spark_python") or PYTHON_LINK
    if pyspark_interpreter != PYTHON_LINK:
        return list(PYTHONS)
    return [version for version in PYTHONS if spark_supports_python(spark_minor_version, version)]


def restrict_to_version(wanted: Request, kind: str, version: str) -> Request:
    """Return requirements that accept only one version of "python" or "java". An empty version changes nothing."""
    return {**wanted, kind: [version]} if version else wanted


def plan_runtime_installation(kind: str, survey: Survey, wanted: Request, interpreter: str = "") -> Plan:
    """Return the plan for "python" or "java"."""
    return plan_python_installation(survey, wanted, interpreter) if kind == "python" else plan_java_installation(survey, wanted)


def planned_version(kind: str, survey: Survey, plan: Plan) -> str:
    """Return the version that a plan provides, or an empty string if the version is unknown before the installation."""
    if not plan.found:
        return plan.packages[0].version if plan.packages else plan.pinned_version
    return str(survey["pythons"][plan.found][0] if kind == "python" else survey["javas"][plan.found])


def plan_python_installation(survey: Survey, wanted: Request, interpreter: str = "") -> Plan:
    """Return the plan for Python. ``interpreter`` is the user's ansible_python_interpreter, which is the last candidate."""
    pythons = survey["pythons"]
    # Ignore the user's interpreter if it is in a home directory, because the systemd units cannot read home directories. Also ignore it
    # if it is under `root` (/opt/spark-ha). The symlink `root`/python3 points to the selected interpreter and must not point to itself.
    own = [interpreter] if interpreter.startswith("/") and not interpreter.startswith(("/home/", "/root/", f"{wanted['root']}/")) else []
    usable = [path for path, (version, defect) in pythons.items() if version in wanted["python"] and not defect]
    current = survey["python_link"]
    if current.startswith(f"{wanted['root']}/{_PINNED_NAME}-") and current in usable and not wanted["python_checksum"]:
        # The host moves from a pinned build to an installed Python only within its minor version, because all hosts need the same one.
        usable = [path for path in usable if pythons[path][0] == pythons[current][0]]
    packages = [
        package
        for package in surveys.host_platform(survey).pythons
        if (package.version or pythons.get(package.path, [""])[0]) in ("", *wanted["python"])
    ]
    plan = _select_runtime_source("python", "/bin/python3", survey, wanted, usable, [*surveys.system_python_paths(), *own], packages)
    # A controller with a bundle downloads nothing.
    return plan if plan.archive or wanted["bundle"] else _add_pinned_build_fallback(plan, survey, wanted, usable)


def _add_pinned_build_fallback(plan: Plan, survey: Survey, wanted: Request, usable: Sequence[str]) -> Plan:
    """Return a plan for Python with the pinned build as its last source, if there is a build for the host's architecture."""
    version = python_builds.select_version(wanted["python"], survey["machine"])
    if not version:
        return plan
    directory = _archive_directory(_PINNED_NAME, wanted, python_builds.archive_checksum(version, survey["machine"]))
    python = f"{directory}/bin/python3"
    found = plan.found or (python if python in usable else "")
    return Plan(found, plan.packages, python, directory, version)


def _archive_directory(name: str, wanted: Request, checksum: str) -> str:
    """Return the directory into which an archive is unpacked, or an empty string if `checksum` is empty."""
    digest = checksum.rpartition(":")[2].strip().lower()
    return f"{wanted['root']}/{name}-{digest[:12]}" if digest else ""


def find_python_for_ansible_modules(survey: Survey, interpreter: str = "") -> str:
    """Return an interpreter that can run the modules, or an empty string."""
    pythons = survey["pythons"]
    return next((path for path in (interpreter, *pythons) if version_tuple(pythons.get(path, [""])[0]) >= MIN_MODULE_PYTHON), "")


def version_tuple(version: str) -> tuple[int, ...]:
    """Return the first two numbers of a version, for comparisons."""
    return parse_version(version)[:2]


def plan_java_installation(survey: Survey, wanted: Request) -> Plan:
    """Return the plan for Java."""
    usable = [home for home, major in survey["javas"].items() if major in wanted["java"] and not home.startswith(("/home/", "/root/"))]
    packages = [package for package in surveys.host_platform(survey).javas if package.version in wanted["java"]]
    # A JRE often has several paths. Prefer the shortest, which is usually a symlink that remains valid after package updates.
    others = sorted((home for home in usable if not home.startswith(f"{wanted['root']}/")), key=lambda home: (len(home), home))
    return _select_runtime_source("java", "", survey, wanted, usable, [*(package.path for package in packages), *others], packages)


def _select_runtime_source(
    kind: str, suffix: str, survey: Survey, wanted: Request, usable: Sequence[str], candidates: Sequence[str], packages: Sequence[Package]
) -> Plan:
    """Return how to provide Python or Java.

    The runtime that the services already use is preferred. If it were not, installing another runtime on the host for an unrelated purpose
    could change the selection and restart the services.
    """
    current = survey[f"{kind}_link"]
    directory = _archive_directory(kind, wanted, wanted[f"{kind}_checksum"])
    archive = directory + suffix if directory else ""
    if not current.startswith(f"{wanted['root']}/{kind}-"):
        order = [current, *candidates, archive]
    elif archive:
        # The host's current runtime came from an archive. Use only the archive that is configured now, even if a package is available.
        order, packages = [archive], []
    else:
        order = [*candidates, current]
    return Plan(next((path for path in order if path in usable), ""), tuple(packages), archive, directory)


def describe_missing_python(survey: Survey, wanted: Request) -> tuple[str, str]:
    """Return the problem and the fix for a host that has no source of Python."""
    present = [f"{path} is {' '.join(filter(None, found))}" for path, found in survey["pythons"].items()]
    versions = format_alternatives(wanted["python"])
    problem = (
        f"The host needs Python {versions}, but {', '.join(present) or 'it has no Python 3'}, and {_describe_missing_package(survey)}."
    )
    fix = f"set python_archive and python_archive_checksum, install Python {versions} in /usr/bin or /usr/local/bin, "
    fix += "or change python_version."
    version = python_builds.select_version(wanted["python"], survey["machine"])
    if version:
        url = python_builds.archive_urls(version, survey["machine"])[0]
        fix += f" A suitable archive is {url} with the checksum {python_builds.archive_checksum(version, survey['machine'])}."
    return problem, fix


def describe_missing_java(survey: Survey, wanted: Request) -> tuple[str, str]:
    """Return the problem and the fix for a host that has no source of Java."""
    offered = sorted(package.version for package in surveys.host_platform(survey).javas)
    packages = (
        f"{surveys.host_platform(survey).name} packages only Java {format_alternatives(offered)}"
        if offered
        else _describe_missing_package(survey)
    )
    versions = format_alternatives(wanted["java"])
    return (
        f"The host needs Java {versions} for Spark {' and '.join(wanted['spark'])}, but no such JRE is installed, and {packages}.",
        f"set java_archive and java_archive_checksum, set java_home to a JRE {versions}, or change java_version or spark_version.",
    )


def _describe_missing_package(survey: Survey) -> str:
    platform = surveys.host_platform(survey)
    return f"{platform.name} has no suitable package" if platform.manager else "it has none of apt-get, dnf and zypper"


def format_alternatives(versions: Sequence[object]) -> str:
    """Return a list of alternatives, such as "17, 21 or 25"."""
    names = [str(version) for version in versions]
    return " or ".join(filter(None, [", ".join(names[:-1]), *names[-1:]]))


# This is atomic_files.sync_tree for a host that has no Python yet.
# Without --data, the sync of Rust's coreutils would flush all file systems in each call, which can stall ZooKeeper.
_SYNC_TREE = rf"""sync_tree() {{
  find "$1" \( -type f -o -type d \) -print0 | xargs -0 -r -n 64 -P {atomic_files.SYNC_THREADS} sync --data --
}}
"""
# A runtime has no marker file, so its directory must be complete whenever it has its final name.
# The archive is unpacked next to its destination, so that its files inherit the SELinux label of /opt and not that of /tmp.
_UNPACK = r"""set -e; umask 022; archive=$1 sha256=$2 dest=$3 program=$4
[ "$(sha256sum <"$archive")" = "$sha256  -" ] || { echo "the uploaded file does not have the checksum sha256:$sha256"; exit 1; }
scratch=${dest%/*}/.unpack-${dest##*/}; rm -rf "$scratch"; mkdir -p "$scratch/new"; trap 'rm -rf "$scratch"' EXIT
tar --extract --file="$archive" --directory="$scratch/new" --no-same-owner --no-same-permissions
for top in "$scratch/new" "$scratch"/new/* "$scratch"/new/*/*; do
  [ -x "$top/bin/$program" ] || continue
  chmod -R a+rX "$top"
  sync_tree "$top"
  if [ -e "$dest" ] || [ -L "$dest" ]; then mv "$dest" "$scratch/old"; fi
  mv "$top" "$dest"
  if [ -e /sys/fs/selinux/enforce ]; then restorecon -R "$dest" || true; fi
  sync --data -- "${dest%/*}"
  exit 0
done
echo "it contains no bin/$program"; exit 1
"""
_LINK = r"""set -e; umask 022; mkdir -p "${2%/*}"; chmod a+rx "${2%/*}"; ln -sfn "$1" "$2.new"; mv -T "$2.new" "$2"
if [ -e /sys/fs/selinux/enforce ]; then restorecon "${2%/*}" "$2" || true; fi
sync --data -- "${2%/*}"
"""
_DISCARD = r"""set -e; scratch=${1%/*}/.unpack-discarded
rm -rf "$scratch"
if [ -e "$1" ]; then mv "$1" "$scratch"; fi
sync --data -- "${1%/*}"
rm -rf "$scratch"
"""
_DIGEST = "[0-9a-f]" * 12
_REMOVE = rf"""for path in "$1"/python3 "$1"/java "$1"/.unpack-* \
  "$1"/python-{_DIGEST} "$1"/{_PINNED_NAME}-{_DIGEST} "$1"/java-{_DIGEST}; do
  if [ -e "$path" ] || [ -L "$path" ]; then echo "spark-ha|$path"; [ -z "$2" ] || rm -rf "$path" || exit 1; fi
done
[ -z "$2" ] || rmdir "$1" 2>/dev/null || true
"""


def unpack_command(archive: str, sha256: str, dest: str, program: str) -> str:
    """Return the command that verifies and unpacks an archive, and moves the directory that contains bin/``program`` to ``dest``."""
    return shlex.join(["sh", "-c", _SYNC_TREE + _UNPACK, "sh", archive, sha256, dest, program])


def flush_to_disk_command(directory: str) -> str:
    """Return the command that flushes a directory and everything below it to disk."""
    return shlex.join(["sh", "-c", _SYNC_TREE + 'sync_tree "$1"', "sh", directory])


def atomic_remove_command(path: str) -> str:
    """Return the command that renames a path and then removes it, so that an interruption leaves no partial runtime under its name."""
    return shlex.join(["sh", "-c", _DISCARD, "sh", path])


def replace_symlink_command(target: str, link: str) -> str:
    """Return the command that replaces a link atomically."""
    return shlex.join(["sh", "-c", _LINK, "sh", target, link])


def remove_runtimes_command(root: str, *, check_mode: bool) -> str:
    """Return the command that lists and removes the links and the unpacked archives."""
    return shlex.join(["sh", "-c", _REMOVE, "sh", root, "" if check_mode else "remove"])
