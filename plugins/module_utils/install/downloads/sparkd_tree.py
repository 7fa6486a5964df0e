"""Build the sparkd archive for each target from sparkd's wheel and its pinned dependencies.

bin/sparkd      the command, which finds lib/ relative to its own path and ignores the environment (python3 -I)
lib/            the packages, laid out like site-packages

A target, such as ``3.11-x86_64``, is a Python minor version and a machine architecture. Wheels with native code differ between
targets. Hosts never build or download a wheel.
"""

from __future__ import annotations

import hashlib
import io
import re
import tarfile
import zipfile
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from ...sparkd.shared.versions import PYTHONS as PYTHONS

MACHINES = ("x86_64", "aarch64")
#: Wheels may require glibc 2.17 (manylinux2014) to 2.28. Hosts must have glibc 2.28 or newer.
GLIBC = ("manylinux2014", *(f"manylinux_2_{minor}" for minor in range(17, 29)))
#: The source directory of the build backend (backend-path in pyproject.toml), which is not part of the wheel.
BUILDS_IT = "packaging/"

ENTRY = """\
#!{python} -I
\"\"\"sparkd on this host: nothing but this directory is searched for it.\"\"\"

import sys
from pathlib import Path

# The packages in lib/ contain native code for one Python version.
running = "%d.%d" % sys.version_info[:2]
if running != "{version}":
    sys.exit("sparkd was installed for Python {version}, but this host now has %s. Run site.yml." % running)

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "lib"))

from {module} import {function}  # noqa: E402

sys.exit({function}())
"""

_PIN = re.compile(r"^(?P<name>[A-Za-z0-9][\w.-]*)==(?P<version>[\w.!+]+)$")
_HASH = re.compile(r"^--hash=sha256:(?P<digest>[0-9a-f]{64})$")


class TreeError(Exception):
    """The archive cannot be built. The message gives the cause and the fix."""


@dataclass(frozen=True)
class Target:
    """A Python minor version and a machine architecture. Raises TreeError if no wheels are pinned for the combination."""

    python: str
    machine: str
    #: The hosts' patch version, which matters only for a package's Requires-Python.
    patch: int = field(default=0, compare=False)

    def __post_init__(self) -> None:
        """Reject an unsupported Python version or architecture."""
        if self.python not in PYTHONS or self.machine not in MACHINES:
            raise TreeError(
                f"there are no pinned wheels for Python {self.python} on {self.machine}: sparkd runs on Python {', '.join(PYTHONS)} and"
                f" {', '.join(MACHINES)}. Use a supported host, set sparkd_python to a supported Python, or set spark_daemons: apache"
            )

    @classmethod
    def parse_target(cls, text: str) -> Target:
        """Parse a target such as ``3.11-x86_64``. Raises TreeError."""
        python, _, machine = text.partition("-")
        return cls(python, machine)

    def __str__(self) -> str:
        """Return the target in the form ``3.11-x86_64``."""
        return f"{self.python}-{self.machine}"

    def pip_options(self) -> list[str]:
        """Return the pip options that select wheels for this target, regardless of the Python that runs pip."""
        platforms = [f"--platform={glibc}_{self.machine}" for glibc in (*GLIBC, "linux")]
        return ["--only-binary=:all:", "--implementation=cp", f"--python-version={self.python}.{self.patch}", *platforms]


@dataclass(frozen=True)
class Pin:
    """A lock file entry: a package version and the digests of its allowed wheels."""

    name: str
    version: str
    digests: frozenset[str]


def parse_lock(text: str) -> list[Pin]:
    """Return the pins of a lock file as pip reads it (``name==version --hash=sha256:...``). Raises TreeError naming the line."""
    pins = []
    for line in re.sub(r"\\\n", " ", text).splitlines():
        words = line.partition("#")[0].split()
        if not words:
            continue
        pin = _PIN.match(words[0])
        hashes = [_HASH.match(word) for word in words[1:]]
        if pin is None or not hashes or not all(hashes):
            raise TreeError(f"the lock file needs name==version and --hash=sha256:... in each line: {line.strip()[:100]!r}")
        pins.append(Pin(pin["name"], pin["version"], frozenset(found["digest"] for found in hashes if found)))
    return pins


def format_lock(wheels: Mapping[str, str], head: str) -> str:
    """Return the text of a lock file; ``wheels`` is file name -> SHA-256. Raises TreeError when a distribution has two versions."""
    found: dict[str, tuple[str, set[str]]] = {}
    for file_name, digest in wheels.items():
        name, version = file_name.split("-")[:2]
        name = name.replace("_", "-").lower()
        known, digests = found.setdefault(name, (version, set()))
        if known != version:
            raise TreeError(f"{name} has two versions, {known} and {version}, so a single lock file cannot cover all targets")
        digests.add(digest)
    lines = [head]
    for name, (version, digests) in sorted(found.items()):
        lines.append(f"{name}=={version} \\\n" + " \\\n".join(f"    --hash=sha256:{digest}" for digest in sorted(digests)))
    return "\n".join(lines) + "\n"


def verify_pinned_wheels(target: Target, pins: Sequence[Pin], wheels: Mapping[str, str]) -> None:
    """Raise TreeError unless ``wheels`` (file name -> SHA-256) are exactly the pinned ones."""
    known = {digest for pin in pins for digest in pin.digests}
    unpinned = [name for name, digest in wheels.items() if digest not in known]
    if unpinned:
        raise TreeError(f"these wheels are damaged or not in the lock file: {', '.join(sorted(unpinned))} (for {target})")
    missing = [pin.name for pin in pins if not pin.digests & set(wheels.values())]
    if missing:
        raise TreeError(f"no wheel of {', '.join(missing)} was found for {target}")


def source_digest(files: Mapping[str, bytes]) -> str:
    """Return the digest of a source tree, given as file contents by name."""
    digest = hashlib.sha256()
    for name, content in sorted(files.items()):
        digest.update(f"{len(name)} {name} {len(content)}\n".encode() + content)
    return digest.hexdigest()


def read_source_files(directory: Path) -> dict[str, bytes]:
    """Return a package's source files by name, without caches and build metadata. Raises OSError."""
    skipped = ("__pycache__", "build", "dist")
    found = {}
    for path in sorted(directory.rglob("*")):
        parts = path.relative_to(directory).parts
        if path.is_file() and not any(part in skipped or part.startswith(".") or part.endswith(".egg-info") for part in parts):
            found["/".join(parts)] = path.read_bytes()
    return found


def read_wheel_files(path: Path) -> dict[str, bytes]:
    """Return the files that a wheel installs into site-packages, without tests and installation records. Raises TreeError."""
    found: dict[str, bytes] = {}
    try:
        with zipfile.ZipFile(path) as archive:
            for name in archive.namelist():
                parts = Path(name).parts
                if name.startswith("/") or ".." in parts:
                    raise TreeError(f"{path.name}: {name} points outside the archive")
                if name.endswith("/") or "tests" in parts[:-1] or parts[0].endswith(".data"):
                    continue
                # Version lookups need METADATA. WHEEL and RECORD are omitted because they depend on the build tool.
                if parts[0].endswith(".dist-info") and parts[-1] not in ("METADATA", "entry_points.txt", "LICENSE"):
                    continue
                found[name] = archive.read(name)
    except zipfile.BadZipFile as error:
        raise TreeError(f"{path} is damaged ({error}); remove it and run again") from None
    return found


def find_entry_point(files: Mapping[str, bytes], command: str) -> tuple[str, str]:
    """Return module and function of a console script from a wheel's entry_points.txt. Raises TreeError."""
    for name, content in files.items():
        if name.endswith(".dist-info/entry_points.txt"):
            match = re.search(rf"(?m)^{re.escape(command)} *= *([\w.]+):(\w+) *$", content.decode())
            if match:
                return match[1], match[2]
    raise TreeError(f"the wheel has no command {command}")


def verify_wheel_is_complete(source: Mapping[str, bytes], wheel: Mapping[str, bytes], package: str) -> None:
    """Raise TreeError if a source module or data file is missing from the wheel because pyproject.toml omits it."""
    kinds = (".py", ".j2", ".html", ".css", ".js", ".svg")
    wanted = [name for name in source if name.endswith(kinds) and not name.startswith(BUILDS_IT)]
    missing = [name for name in wanted if f"{package}/{name}" not in wheel]
    if missing:
        raise TreeError(f"pyproject.toml of {package} omits {', '.join(missing[:5])}{' ...' if len(missing) > 5 else ''}")


@dataclass(frozen=True)
class Tree:
    """A finished archive."""

    name: str
    sha256: str
    content: bytes


def pack_archive(target: Target, version: str, entry: tuple[str, str], wheels: Iterable[Mapping[str, bytes]], python: str) -> Tree:
    """Return a reproducible archive of the wheels' files. Raises TreeError if two wheels have different content for one path."""
    script = ENTRY.format(python=python, version=target.python, module=entry[0], function=entry[1])
    files: dict[str, bytes] = {"bin/sparkd": script.encode()}
    for wheel in wheels:
        for name, content in wheel.items():
            if files.setdefault(f"lib/{name}", content) != content:
                raise TreeError(f"two wheels contain different versions of {name}")
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.PAX_FORMAT) as tar:
        for name, content in sorted(files.items()):
            info = tarfile.TarInfo(name)
            info.size = len(content)
            info.mode = 0o755 if name.startswith("bin/") or name.endswith(".so") else 0o644
            tar.addfile(info, io.BytesIO(content))
    raw = buffer.getvalue()
    digest = hashlib.sha256(raw).hexdigest()
    return Tree(f"sparkd-{version}-{target}-{digest[:12]}.tar", digest, raw)
