"""Resolve spark_python_packages with uv, and pack the locked wheels of one target into an archive. Runs on the controller.

pip cannot resolve for the hosts, because it evaluates markers for the controller. uv gets pip's index settings.
"""

import importlib.util
import os
import re
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from packaging.markers import Marker
from packaging.requirements import InvalidRequirement, Requirement
from packaging.version import Version

from ....module_utils.install.downloads import artifacts, wheels
from ....module_utils.install.downloads.artifacts import ArtifactError
from ....module_utils.install.downloads.sparkd_tree import PYTHONS, Target, parse_lock
from ....module_utils.install.software.python_packages import LOCK, environment_name, lock_header_line
from ....module_utils.sparkd.shared import index_conflicts, pip_config, text_files, uv_logins

#: The path of the lock file in an offline bundle.
BUNDLED = f"wheels/{LOCK}"
#: Spark provides these packages. A second copy could have another version.
FROM_SPARK = ("pyspark", "py4j")
_PROJECT = """[tool.uv]\nenvironments = ["sys_platform == 'linux' and implementation_name == 'cpython'"]\n"""
_BEST_MATCH = "unsafe-best-match"
_PIP_DEFAULT = "from pip._internal.models.index import PyPI; print(PyPI.simple_url)"
#: Matches a lock entry: the pin, the rest of the first line, and the hashes.
_ENTRY = r"(?m)^([^#\s]\S*)(.*\\\n)((?: +--hash.*\n)+)"


def parse_requirements(given: Iterable[object]) -> list[str]:
    """Return the entries of spark_python_packages in a normal form. Raises ArtifactError."""
    found = []
    for entry in map(str, given):
        try:
            requirement = Requirement(entry)
        except InvalidRequirement:
            requirement = None
        if requirement is None or requirement.url:
            raise ArtifactError(
                f"spark_python_packages contains '{artifacts.redact_url_credentials(entry)}'. "
                "Write a package name with optional versions, such as 'pandas>=2.2,<3', in quotes. "
                "For your own wheels, set find-links or an index in pip's configuration."
            )
        if requirement.name.lower() in FROM_SPARK:
            raise ArtifactError(f"spark_python_packages contains '{entry}', which is part of Spark. Remove the entry.")
        found.append(str(requirement))
    return found


def _run_python(*arguments: str) -> str:
    return subprocess.run([sys.executable, *arguments], capture_output=True, text=True).stdout


def _run_uv_pip(what: str, arguments: Sequence[str], directory: Path, fix: str, environment: Mapping[str, str], stdin: str = "") -> str:
    """Run `uv pip`, and return its stdout. Raises ArtifactError."""
    if importlib.util.find_spec("uv") is None:
        raise ArtifactError(f"spark_python_packages needs uv on the controller. Run: {sys.executable} -m pip install uv")
    command = [sys.executable, "-m", "uv", "--color=never", "pip", *arguments, f"--python={sys.executable}"]
    variables = {**os.environ, **environment, **uv_logins.LOG_VARIABLES}
    try:
        done = subprocess.run(
            command, cwd=directory, env=variables, input=stdin, capture_output=True, text=True, timeout=wheels.PIP_TIMEOUT_S
        )
    except subprocess.TimeoutExpired:
        raise ArtifactError(f"uv did not {what} within {wheels.PIP_TIMEOUT_S} s. {fix}") from None
    rejection = uv_logins.find_rejected_login_error(done.stderr)
    if rejection:
        raise ArtifactError(f"uv could not {what}. {rejection}")
    if done.returncode:
        messages = artifacts.redact_url_credentials(uv_logins.strip_request_log(done.stderr))
        raise ArtifactError(f"uv could not {what}: {' '.join(messages.split()).rstrip('.')}. {fix}")
    unknown_log = uv_logins.find_unknown_log_format_error(done.stderr)
    if unknown_log:
        raise ArtifactError(f"uv could not {what}. {unknown_log}")
    return done.stdout


def covers_python_version(lock: str, python: str) -> bool:
    """Return whether a lock was resolved for a minor version of Python, or for an older version."""
    locked_for = re.search(r"^# Python (\S+) or newer$", lock, re.MULTILINE)
    return locked_for is not None and locked_for[1] not in PYTHONS[PYTHONS.index(python) + 1 :]


def resolve_requirements_lock(
    wanted: Sequence[str], targets: Sequence[Target], previous: str = "", bundle: str = "", *, has_new_target: bool = False
) -> str:
    """Return the lock for the requirements `wanted`. Raises ArtifactError, OSError.

    A bundle's lock takes precedence, because the bundle has the wheels of no other lock. Otherwise the versions of the lock `previous`
    are kept where possible. The lock covers every architecture, and every Python from the oldest of `targets` on.
    With `has_new_target`, unchanged requirements are also resolved, because a locked version may have no wheel for that target.
    """
    head = lock_header_line(wanted)
    if bundle:
        source = artifacts.Bundle(bundle)
        if BUNDLED not in source.digests or not (lock := source.verified_path(BUNDLED).read_text(encoding="utf-8")).startswith(head):
            raise source.missing_software_error(f"spark_python_packages ({', '.join(wanted)})")
        return lock
    python = min((target.python for target in targets), key=PYTHONS.index)
    if previous.startswith(head) and covers_python_version(previous, python) and not has_new_target:
        return previous
    try:
        pip = pip_config.read_pip_settings(os.environ, "download")
    except ValueError as error:
        raise ArtifactError(str(error)) from None
    oldest = f"{python}.{min(target.patch for target in targets if target.python == python)}"
    # uv takes all files of a version from one index, and tries its default index last. pip's main index must come first, because an
    # additional index may have the wheels of only some platforms.
    *first, last = [pip.get("index-url") or _run_python("-c", _PIP_DEFAULT).strip(), *pip.get("extra-index-url", "").split()]
    main_first = pip | {"extra-index-url": " ".join(first), "index-url": last}
    main, *extra_indexes = *first, last
    if _index_strategy() != _BEST_MATCH:  # The operator's strategy prefers the additional indexes, as in `sparkd submit`.
        main_first = pip | {"index-url": main}
    lock, limits = _compile_lock(wanted, main_first, previous, oldest), list[str]()
    # A lock for all platforms can have a version whose wheels need a newer glibc than the hosts have.
    for target in sorted(set(targets), key=str):
        patch = min(each.patch for each in targets if each == target)
        usable = parse_lock(_compile_lock(wanted, main_first, lock, f"{target.python}.{patch}", target.machine, limits))
        locked = locked_versions(lock, target)
        if other := [pin for pin in usable if locked.get(pin.name, pin.version) != pin.version]:
            for pin in other:
                operator = "<=" if Version(pin.version) < Version(locked[pin.name]) else ">="
                # A marker for the newest target would make uv require wheels for still newer Pythons.
                is_general = operator == "<=" and target.python == max((each.python for each in targets), key=PYTHONS.index)
                marker = "" if is_general else f"; python_version {operator} '{target.python}'"
                limits.append(f"{pin.name}{operator}{Version(pin.version).public}{marker}")
            lock = _compile_lock(wanted, main_first, lock, oldest, limits=limits)
    if first:  # pip and `sparkd submit` prefer the wheel of an additional index, so the lock must also allow that wheel.
        lock = _merge_lock_hashes(lock, _compile_lock(wanted, pip, re.sub(r" \\\n +--hash\S*", "", lock), oldest, limits=limits))
    if not os.environ.get(index_conflicts.STRATEGY_VARIABLE):
        _reject_index_conflicts(lock, [*extra_indexes, main], pip, oldest)
    return f"{head}# Python {python} or newer\n{lock}"


def _index_strategy() -> str:
    """Return uv's rule for selecting among several indexes. The default is the rule of pip, which downloads the wheels."""
    return os.environ.get(index_conflicts.STRATEGY_VARIABLE) or _BEST_MATCH


def _uv_environment(pip: Mapping[str, str], scratch: Path) -> dict[str, str]:
    variables = {"UV_EXTRA_INDEX_URL": "", index_conflicts.STRATEGY_VARIABLE: _index_strategy(), **pip_config.to_uv_environment(pip)}
    try:
        return variables | pip_config.write_ca_bundle_for_uv(pip, os.environ, scratch)
    except text_files.TextFileError as error:
        raise ArtifactError(str(error)) from None


def _reject_index_conflicts(lock: str, indexes: Sequence[str], pip: Mapping[str, str], python: str) -> None:
    """Raise ArtifactError if a locked package may be a public package that has replaced a private package."""
    options = ["compile", *index_conflicts.QUERY_ARGUMENTS, f"--python-version={python}", *pip_config.to_uv_options(pip)]
    with tempfile.TemporaryDirectory() as scratch:
        variables = _uv_environment(pip, Path(scratch))

        def query_index(index: str, requirement: str) -> str:
            environment = variables | index_conflicts.single_index_uv_environment(index)
            try:
                return _run_uv_pip(
                    "compare the indexes", options, Path(scratch), "Check them with: pip config list", environment, requirement
                )
            except ArtifactError as error:
                if index_conflicts.NO_SOLUTION in str(error):
                    return str(error)
                raise

        locked = re.findall(r"(?m)^([\w.-]+)==([^\s;]+)", lock)
        conflict = index_conflicts.find_index_conflict(locked, indexes, query_index)
    if conflict:
        raise ArtifactError(f"spark_python_packages: {conflict}")


def _compile_lock(
    wanted: Sequence[str], pip: Mapping[str, str], previous: str, python: str, machine: str = "", limits: Sequence[str] = ()
) -> str:
    """Return uv's lock for one architecture, or for all. It prefers the versions of `previous`, and obeys the constraints `limits`."""
    options = [f"--python-platform={machine}-manylinux_2_28" if machine else "--universal", f"--python-version={python}"]
    options += ["--only-binary=:all:", "--generate-hashes", "--no-header", "--no-annotate", *pip_config.to_uv_options(pip)]
    files = {"pyproject.toml": [_PROJECT], "in": wanted, "excluded": FROM_SPARK, "limits": limits, LOCK: [previous]}
    with tempfile.TemporaryDirectory() as scratch:
        for name, lines in files.items():
            Path(scratch, name).write_text("\n".join(lines), encoding="utf-8")
        fix = f"Correct the requirements, or check the package index with: pip config list. {artifacts.OFFLINE_HINT}"
        arguments = ["compile", "--quiet", "in", "--excludes=excluded", "--constraints=limits", f"--output-file={LOCK}", *options]
        variables = _uv_environment(pip, Path(scratch))
        _run_uv_pip(f"resolve spark_python_packages for Python {python}", arguments, Path(scratch), fix, variables)
        return Path(scratch, LOCK).read_text(encoding="utf-8")


def _merge_lock_hashes(lock: str, other: str) -> str:
    """Add the hashes that another lock has for the same versions."""
    more = {pin: hashes for pin, _, hashes in re.findall(_ENTRY, other)}

    def merge_entry_hashes(entry: re.Match[str]) -> str:
        return entry[1] + entry[2] + " \\\n".join(sorted({*re.findall(r" +--hash\S+", entry[3] + more.get(entry[1], ""))})) + "\n"

    return re.sub(_ENTRY, merge_entry_hashes, lock)


def pins_for_target(lock: str, target: Target) -> list[str]:
    """Return the entries of a lock that apply to a target, each as `name==version --hash=...`."""
    markers = {"python_version": target.python, "python_full_version": f"{target.python}.0", "platform_machine": target.machine}
    markers |= {"sys_platform": "linux", "platform_system": "Linux", "os_name": "posix"}
    markers |= {"implementation_name": "cpython", "implementation_version": f"{target.python}.0"}
    markers |= {"platform_python_implementation": "CPython"}
    entries = re.findall(r"^([^#\s]\S*)(?: ;(.*?))?\s+(--hash.*)", lock.replace("\\\n", " "), re.MULTILINE)
    return [f"{pin} {hashes}" for pin, marker, hashes in entries if not marker or Marker(marker).evaluate(markers)]


def locked_versions(lock: str, target: Target) -> dict[str, str]:
    """Return the version of each package that a lock has for a target."""
    return {pin.name: pin.version for pin in parse_lock("\n".join(pins_for_target(lock, target)))}


def fetch_locked_wheels(lock: str, target: Target, cache: Path, bundle: str = "") -> list[Path]:
    """Return a target's wheels from the cache, else from the bundle, else from the index. Raises ArtifactError, TreeError, OSError."""
    with artifacts.cache_lock(cache, "sparkd"):
        return list(
            wheels.fetch_target_wheels(
                target, "\n".join(pins_for_target(lock, target)), cache, bundle, "the wheels of spark_python_packages"
            )
        )


def build_package_archive(lock: str, target: Target, cache: Path, bundle: str = "") -> dict[str, str]:
    """Return the name, path and SHA-256 of the archive with a lock's packages. Raises ArtifactError, TreeError, OSError."""
    path = cache / f"python-{environment_name(lock)}-{target}.tar"
    with artifacts.cache_lock(cache, path.name):
        if not (found := artifacts.read_valid_cache_record(path)):
            with tempfile.TemporaryDirectory(dir=cache, prefix=f".{path.name}.download-") as scratch:
                tree, part = Path(scratch, "tree"), Path(scratch, "archive")
                tree.mkdir()
                (tree / LOCK).write_text(lock, encoding="utf-8")
                options = [f"--python-version={target.python}.{target.patch}", f"--python-platform={target.machine}-manylinux_2_28"]
                options += [f"--target={tree}/lib/python{target.python}/site-packages", "--no-index", "--no-deps", "--no-cache"]
                options += ["--no-config"]
                if files := [str(wheel) for wheel in fetch_locked_wheels(lock, target, cache, bundle)]:
                    _run_uv_pip(
                        f"unpack the wheels for {target}",
                        ["install", "--quiet", *options, *files],
                        tree,
                        f"Check the free space in {cache}.",
                        {},
                    )
                with tarfile.open(part, "w", dereference=True) as tar:
                    tar.add(tree, ".", filter=_make_world_readable)
                part.replace(path)
            found = artifacts.file_digest(path), {}
            artifacts.write_cache_record(path, *found)
    return {"name": path.name, "path": str(path), "sha256": found[0]}


def _make_world_readable(member: tarfile.TarInfo) -> tarfile.TarInfo:
    """Make a file readable by all users, regardless of the controller's umask."""
    member.mode = 0o755 if member.mode & 0o100 else 0o644
    return member
