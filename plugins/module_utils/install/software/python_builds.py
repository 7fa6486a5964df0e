"""The pinned builds of python-build-standalone, which uv also installs. No I/O.

They are the default source of python_extra_versions, and the last source for a host without a suitable Python.
The versions and checksums are those of the download metadata in uv 0.14.1. Take updates only from a release of uv.
"""

from __future__ import annotations

from collections.abc import Sequence

#: The minor version for a host that may have any. All supported versions of PySpark run on it.
DEFAULT_VERSION = "3.12"
RELEASE = "20261215"
MIRRORS = (
    "https://releases.astral.sh/github/python-build-standalone/releases/download",
    "https://github.com/astral-sh/python-build-standalone/releases/download",
)
FULL_VERSIONS = {"3.11": "3.11.18", "3.12": "3.12.16", "3.13": "3.13.18", "3.14": "3.14.11", "3.15": "3.15.3"}
SHA256 = {
    ("3.11.18", "x86_64"): "5f30d27b1b62ad31d6a229d8da25a8d331fecde5ee64f8aef0ed53be0dadd0a3",
    ("3.11.18", "aarch64"): "d7724ebe89a9e37ebd1e973f618c691dc434dd588994b41847215689a2e3bba0",
    ("3.12.16", "x86_64"): "482ab7e324d42b0701f9ae88a8a86e9591b84a9a89d69e91d760796474609aad",
    ("3.12.16", "aarch64"): "377068f63325422b75679c9c1b3f9a73d5630ea545b289cfe4bc6b969dfd1c20",
    ("3.13.18", "x86_64"): "ff74eb4cbfedf13968cb04545b4626bbcd1c05bf976f7dbaa625cb5143ef44b7",
    ("3.13.18", "aarch64"): "6ba18019c976442543df14609e3c8d32943a85dff417900cea3fc9290a61748d",
    ("3.14.11", "x86_64"): "af8720bd1e0d71d84f3da6cbf0d8ac93fc1bc381e868f173c880a3f134bd0b19",
    ("3.14.11", "aarch64"): "0d5e1d3b73331d78d11d2d8653f20fb6efb1ac2fac62845cd7fdd87dc2da2758",
    ("3.15.3", "x86_64"): "8b24d2ebd7326059c68fabc9101526523421fc54b3a56e89e77b113111677da5",
    ("3.15.3", "aarch64"): "f3cc37a6c2bc9e6e7b1dbae6c4b831a9c40721e06030b8421d0dc1669057e46d",
}


def archive_urls(version: str, machine: str) -> list[str]:
    """Return the URLs of a minor version's archive, in order of preference."""
    name = f"cpython-{FULL_VERSIONS[version]}%2B{RELEASE}-{machine}-unknown-linux-gnu-install_only_stripped.tar.gz"
    return [f"{mirror}/{RELEASE}/{name}" for mirror in MIRRORS]


def archive_checksum(version: str, machine: str) -> str:
    """Return the checksum of a minor version's archive."""
    return f"sha256:{SHA256[FULL_VERSIONS[version], machine]}"


def select_version(allowed: Sequence[str], machine: str) -> str:
    """Return the preferred minor version in `allowed` that has a build for `machine`, or "" if none has."""
    available = [version for version in allowed if (FULL_VERSIONS.get(version), machine) in SHA256]
    if DEFAULT_VERSION in available:
        return DEFAULT_VERSION
    return available[0] if available else ""
