"""List a project's published versions with pip, Maven or uv, so that their settings for mirrors and proxies apply."""

import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from urllib.parse import unquote

from lib.pin_status import Listing, Project, Source

TIMEOUT_S = 300
#: Maven's own repository could have stale metadata from other mirrors, so this script has a separate one.
MAVEN_REPOSITORY = Path(__file__).resolve().parents[2] / ".cache/outdated-maven"


class ListingError(Exception):
    """A source did not return a project's versions."""


def _run_client(name: str, command: list[str]) -> str:
    """Return a command's output. An empty working directory keeps project files from configuring the client. Raises ListingError."""
    try:
        with tempfile.TemporaryDirectory() as directory:
            done = subprocess.run(command, cwd=directory, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT_S)
    except FileNotFoundError:
        raise ListingError(f"{name} is not installed") from None
    except subprocess.TimeoutExpired:
        raise ListingError(f"{name} did not finish within {TIMEOUT_S} s") from None
    if done.returncode:
        raise ListingError(f"{name} failed: {first_error_line(done.stderr + done.stdout)}")
    return done.stdout


def first_error_line(output: str) -> str:
    """Return the first line of a client's output that reports an error or a failed connection."""
    match = re.search(r"^.*(\berror\b|Retrying).*", output, re.MULTILINE | re.IGNORECASE)
    return match[0].strip() if match else "it printed no error"


def _list_pypi_versions(name: str) -> list[str]:
    options = ["--json", "--ignore-requires-python", "--no-cache-dir", "--no-input", "--retries=1", "--disable-pip-version-check"]
    return json.loads(_run_client("pip", [sys.executable, "-m", "pip", "index", "versions", *options, name]))["versions"]


def _list_maven_versions(name: str) -> list[str]:
    """Let Maven resolve the newest release, which stores the artifact's list of versions in the local repository."""
    group, artifact = name.split(":")
    directory = MAVEN_REPOSITORY.joinpath(*group.split("."), artifact)
    shutil.rmtree(directory, ignore_errors=True)  # After a network error, Maven would use the old list.
    options = ["--batch-mode", "--quiet", f"-Dmaven.repo.local={MAVEN_REPOSITORY}"]
    _run_client("mvn", ["mvn", *options, "dependency:copy", f"-Dartifact={name}:RELEASE:pom", "-DoutputDirectory=."])
    metadata = "".join(path.read_text() for path in directory.glob("maven-metadata-*.xml"))
    return re.findall(r"<version>([^<]+)</version>", metadata)


def _list_python_builds(name: str) -> list[str]:
    """Return the builds that the newest release of uv lists for Linux, as VERSION+DATE."""
    newest_uv = [sys.executable, "-m", "uv", "tool", "run", "--quiet", "uv@latest"]
    options = ["--offline", "--only-downloads", "--all-versions", "--output-format=json"]
    builds = json.loads(_run_client("uv", [*newest_uv, "python", "list", *options, f"{name}-any-linux-x86_64-gnu"]))
    urls = unquote(" ".join(build["url"] for build in builds))
    return re.findall(rf"/{name}-([\w.]+\+\d+)-", urls)


_LISTERS = {Source.PYPI: _list_pypi_versions, Source.MAVEN: _list_maven_versions, Source.UV: _list_python_builds}


def fetch_listing(project: Project) -> Listing:
    """Return a project's versions, or the error of its source."""
    try:
        return Listing(_LISTERS[project.source](project.name))
    except ListingError as error:
        return Listing(error=str(error))
    except ValueError, KeyError, TypeError:
        return Listing(error="the client's output has an unexpected format")
