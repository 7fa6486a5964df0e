"""Build the archive that installs the latchkeeper on a host.

bin/latchkeeper      the command, which finds the packages relative to its own path and ignores the environment (python3 -I)
latchkeeper/         the package, with the Java agent of Apache's masters
probes/              the package next to it, which the Ansible modules also use
kazoo/               its dependency, from a pure Python wheel
"""

from __future__ import annotations

import hashlib
import io
import re
import tarfile
import zipfile
from dataclasses import dataclass
from pathlib import Path

ENTRY = """\
#!/opt/spark-ha/python3 -I
\"\"\"{package} on this host: nothing but this directory is searched for it.\"\"\"

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from {package}.__main__ import exit_now, main  # noqa: E402

exit_now(main())
"""


class BundleError(Exception):
    """The archive cannot be built. The message gives the cause and the fix."""


@dataclass(frozen=True)
class Wheel:
    """A wheel by its file name and digest. Raises BundleError when it is not pure Python."""

    file_name: str
    sha256: str

    def __post_init__(self) -> None:
        """Validate the file name and the digest."""
        if not re.fullmatch(r"[\w.]+-[\w.]+-[\w.]*py3-none-any\.whl", self.file_name):
            raise BundleError(f"{self.file_name} is not a pure Python wheel (NAME-VERSION-py3-none-any.whl)")
        if not re.fullmatch(r"[0-9a-f]{64}", self.sha256):
            raise BundleError(f"{self.sha256!r} is not a valid SHA-256 digest for {self.file_name}")

    @property
    def package_name(self) -> str:
        """Name of the distribution."""
        return self.file_name.split("-")[0]

    @property
    def package_version(self) -> str:
        """Version of the distribution."""
        return self.file_name.split("-")[1]


@dataclass(frozen=True)
class Bundle:
    """A finished archive."""

    name: str
    sha256: str
    content: bytes


def collect_archive_files(package: Path, wheel: Path) -> dict[str, bytes]:
    """Return the archive's files by name, without tests and metadata. Raises BundleError."""
    result = {f"bin/{package.name}": ENTRY.format(package=package.name).encode()}
    for directory in (package, package.parent / "probes"):
        for source in (*directory.rglob("*.py"), *directory.rglob("*.jar")):
            result[source.relative_to(package.parent).as_posix()] = source.read_bytes()
    if f"{package.name}/__main__.py" not in result:
        raise BundleError(f"{package} is not a package with a __main__.py")
    try:
        with zipfile.ZipFile(wheel) as archive:
            for name in archive.namelist():
                if name.endswith(".py") and ".dist-info/" not in name and "/tests/" not in name:
                    if name.startswith("/") or ".." in Path(name).parts:
                        raise BundleError(f"{wheel}: {name} points outside the archive")
                    result[name] = archive.read(name)
    except zipfile.BadZipFile as error:
        raise BundleError(f"{wheel} is damaged ({error}); remove it and run again") from None
    return result


def pack_archive(package: Path, wheel: Path) -> Bundle:
    """Return a reproducible archive of the package and the wheel. Raises BundleError, OSError."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, content in sorted(collect_archive_files(package, wheel).items()):
            info = tarfile.TarInfo(name)
            info.size = len(content)
            info.mode = 0o755 if name.startswith("bin/") else 0o644
            tar.addfile(info, io.BytesIO(content))
    raw = buffer.getvalue()
    digest = hashlib.sha256(raw).hexdigest()
    return Bundle(f"spark-ha-tools-{digest[:12]}.tar", digest, raw)
