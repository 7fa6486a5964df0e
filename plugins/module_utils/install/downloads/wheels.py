"""Get Python packages with the controller's pip or from an offline bundle.

pip runs with the user's pip configuration, which may set a private index, a proxy or a certificate authority.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from .artifacts import (
    OFFLINE_HINT,
    ArtifactError,
    Bundle,
    cache_lock,
    file_digest,
    read_valid_cache_record,
    redact_url_credentials,
    write_cache_record,
)
from .sparkd_tree import Target, parse_lock, verify_pinned_wheels

PIP_TIMEOUT_S = 600
#: The build requirement of sparkd and pyspark, and the folder of its wheel in the cache and in a bundle.
SETUPTOOLS = "setuptools>=75"
BUILD_FOLDER = "wheels/build"


def summarize_pip_error(output: str) -> str:
    """Return the lines of pip's output that explain a failure, without logins."""
    lines = [line.strip() for line in redact_url_credentials(output).splitlines() if line.strip() and not line.startswith("[notice]")]
    retries = [line for line in lines if "Retrying" in line]
    causes = [line for line in lines if line not in retries and not re.match(r"note: |hint: |WARNING: Location ", line)]
    return " | ".join(line.removeprefix("ERROR: ") for line in [*retries[-1:], *causes[-12:]])


def run_pip(
    what: str, arguments: Sequence[str], fix: str, environment: Mapping[str, str] | None = None, timeout: float | None = PIP_TIMEOUT_S
) -> None:
    """Run pip. Raises ArtifactError with the action (`what`), pip's reason and the `fix`."""
    command = [sys.executable, "-m", "pip", "--no-input", "--disable-pip-version-check", "--quiet", *arguments]
    variables = {**os.environ, **(environment or {})}
    try:
        done = subprocess.run(
            command, capture_output=True, text=True, timeout=timeout, check=False, stdin=subprocess.DEVNULL, env=variables
        )
    except subprocess.TimeoutExpired:
        raise ArtifactError(f"pip did not {what} within {timeout} s. {fix}") from None
    if done.returncode != 0:
        reason = summarize_pip_error(done.stderr or done.stdout) or f"exit code {done.returncode}"
        raise ArtifactError(f"pip could not {what}: {reason.rstrip('.')}. {fix}")


def download_requirements(
    what: str,
    requirements: str,
    options: Sequence[str],
    into: Path,
    environment: Mapping[str, str] | None = None,
    timeout: float | None = PIP_TIMEOUT_S,
) -> list[Path]:
    """Download the packages in the text of a requirements file into a directory, and return their paths. Raises ArtifactError."""
    into.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=into, prefix=".download-") as scratch:
        listing, dest = Path(scratch, "requirements.txt"), Path(scratch, "files")
        listing.write_text(requirements, encoding="utf-8")
        fix = f"Check the package index and its login with: pip config list. {OFFLINE_HINT}"
        run_pip(f"download {what}", ["download", *options, f"--dest={dest}", f"--requirement={listing}"], fix, environment, timeout)
        return [path.replace(into / path.name) for path in sorted(dest.iterdir())]


def fetch_pinned_wheel(name: str, sha256: str, cache: Path, bundle: str = "") -> Path:
    """Return one pure Python wheel from the cache, else from the bundle, else from the index. Raises ArtifactError, OSError."""
    path = cache / "wheels" / name
    with cache_lock(path.parent, name):
        if path.exists() and file_digest(path) == sha256:
            return path
        if bundle:
            source = Bundle(bundle)
            if source.digests.get(f"wheels/{name}") != sha256:
                raise source.missing_software_error(f"{name} (sha256:{sha256})")
            source.copy_bundle_file(f"wheels/{name}", path)
            return path
        package, version = name.split("-")[:2]
        options = ["--no-deps", "--only-binary=:all:", "--require-hashes"]
        return download_requirements(name, f"{package}=={version} --hash=sha256:{sha256}", options, path.parent)[0]


def fetch_target_wheels(target: Target, lock: str, cache: Path, bundle: str = "", what: str = "sparkd's wheels") -> list[Path]:
    """Return the wheels that the text of a lock file pins for a target, from the cache, else from the bundle, else from the index.

    Raises ArtifactError, TreeError, OSError.
    """
    pins, house = parse_lock(lock), cache / "wheels" / str(target)
    known = {digest for pin in pins for digest in pin.digests}

    def cached_wheel_digests() -> dict[str, str]:
        return {path.name: digest for path in sorted(house.glob("*.whl")) if (digest := file_digest(path)) in known}

    found = cached_wheel_digests()
    if missing := [pin for pin in pins if not pin.digests & set(found.values())]:
        if bundle:
            source = Bundle(bundle)
            offered = {source.digests[name]: name for name in source.list_bundle_files(f"wheels/{target}")}
            if absent := [f"{pin.name} {pin.version}" for pin in missing if not pin.digests & offered.keys()]:
                lacking = f"{what} for Python {target.python} on {target.machine} ({', '.join(absent)})"
                raise source.missing_software_error(lacking, f", and with {target} in bundle_host_platforms")
            for digest in known & offered.keys():
                source.copy_bundle_file(offered[digest], cache / offered[digest])
        else:
            options = ["--no-deps", "--require-hashes", f"--find-links={house}", *target.pip_options()]
            download_requirements(f"{what} for {target} into {house}", lock, options, house)
        found = cached_wheel_digests()
        verify_pinned_wheels(target, pins, found)
    return [house / name for name in found]


def fetch_setuptools_wheel(cache: Path, bundle: str = "") -> Path:
    """Return a wheel of setuptools from the cache, else from the bundle, else from the index. Raises ArtifactError, OSError."""
    house = cache / BUILD_FOLDER
    with cache_lock(house, "setuptools"):
        for path in sorted(house.glob("setuptools-*.whl")):
            if read_valid_cache_record(path):
                return path
        if bundle:
            source = Bundle(bundle)
            names = source.list_bundle_files(BUILD_FOLDER)
            if not names:
                raise source.missing_software_error("setuptools, which builds sparkd")
            source.copy_bundle_file(names[0], path := cache / names[0])
        else:
            path = download_requirements(f"{SETUPTOOLS} for the build", SETUPTOOLS, ["--no-deps", "--only-binary=:all:"], house)[0]
        write_cache_record(path, file_digest(path), {})
        return path


def unpack_setuptools_for_build(setuptools: Path, scratch: Path) -> dict[str, str]:
    """Unpack setuptools into a directory, and return the environment variables for a pip command with --no-build-isolation.

    Build isolation is avoided for two reasons. An isolated build needs a package index. It also passes the index URL, including any
    password, on the command line of a subprocess.
    """
    with zipfile.ZipFile(setuptools) as archive:
        archive.extractall(scratch / "setuptools")
    return {"PYTHONPATH": os.pathsep.join(filter(None, [str(scratch / "setuptools"), os.environ.get("PYTHONPATH")]))}
