"""Write an offline bundle, which `artifacts.Bundle` reads.

SHA256SUMS      the checksums of all other files
README          the instructions, which also mark the directory as a bundle
spark/          each Spark version as the archive that hosts unpack, and its cache record
connectors.lock the jars of spark_connectors, which are in downloads/
downloads/      files from URLs, as DIGEST/NAME
wheels/         sparkd's dependencies and spark_python_packages by platform, the latter's lock, the latchkeeper's dependency, and setuptools
controller/     Ansible and the controller's other packages, for pip's --find-links
"""

import hashlib
import json
from collections.abc import Mapping, Sequence
from pathlib import Path

from ....module_utils import atomic_files
from ....module_utils.install.downloads import artifacts, wheels
from ....module_utils.install.downloads.artifacts import MANIFEST, ArtifactError
from ....module_utils.install.downloads.sparkd_tree import MACHINES, PYTHONS, Target
from . import python_lock

#: The controller's Python dependencies. They are repeated from pyproject.toml, because an installed collection lacks that file.
CONTROLLER = (
    "ansible-core>=2.22,<2.23",
    "bcrypt>=5.1,<6",
    "cryptography>=49,<50",
    "jinja2>=3.1,<4",
    "kazoo>=2.11,<2.12",
    "paramiko>=5.1,<6",
    "pip>=26.2",
    "uv>=0.14,<1",
    "webencodings>=0.6.1,<1",
)
#: The controller's Python versions. The first must match requires-python in pyproject.toml.
CONTROLLER_PYTHONS = ("3.15",)
FOLDERS = ("spark", "downloads", "wheels", "controller")
TITLE = "spark-ha offline bundle\n"
README = f"""{TITLE}
Copy this directory, spark-ha and your inventory to the controller. Replace BUNDLE with the absolute path of this directory.

1. Verify the files:
   (cd BUNDLE && sha256sum --check --quiet {MANIFEST})
2. Install Ansible, in the checkout of spark-ha:
   PIP_NO_INDEX=1 PIP_FIND_LINKS=BUNDLE/controller scripts/bootstrap
   If you use the collection without a checkout, run this in a virtual environment of Python 3.15:
   pip install --no-index --find-links BUNDLE/controller --requirement BUNDLE/controller/requirements.txt
3. Set this variable in the inventory, and run site.yml:
   cluster_bundle: BUNDLE

The bundle contains no operating system packages.
"""


def parse_platforms(variable: str, given: Sequence[object], pythons: Sequence[str] = PYTHONS) -> list[Target]:
    """Return the platforms that a variable lists, or all platforms of `pythons` if it is empty. Raises ArtifactError."""
    known = {str(target): target for target in (Target(python, machine) for python in pythons for machine in MACHINES)}
    if unknown := [str(name) for name in given if str(name) not in known]:
        raise ArtifactError(f"{variable} contains {unknown[0]}, which is not a supported platform. Choose from: {', '.join(known)}.")
    return [target for name, target in known.items() if not given or name in given]


def fetch_controller_wheels(target: Target, cache: Path) -> list[Path]:
    """Return the controller's packages for a platform, and download them unless they are cached. Raises ArtifactError, OSError."""
    requirements = "\n".join(CONTROLLER)
    house = cache / "wheels" / f"controller-{target}-{hashlib.sha256(requirements.encode()).hexdigest()[:12]}"
    listing = house / "files.json"
    with artifacts.cache_lock(house, "controller"):
        paths = [house / name for name in json.loads(listing.read_text(encoding="utf-8") or "[]")] if listing.exists() else []
        if not paths or not all(map(artifacts.read_valid_cache_record, paths)):
            paths = wheels.download_requirements(
                f"Ansible for {target} (bundle_controller_platforms)", requirements, target.pip_options(), house
            )
            for path in paths:
                artifacts.write_cache_record(path, artifacts.file_digest(path), {})
            atomic_files.write(listing, json.dumps([path.name for path in paths]).encode(), durable=True)
    return paths


class BundleWriter:
    """Creates or updates a bundle. The manifest is written last. All methods raise ArtifactError or OSError."""

    def __init__(self, directory: Path) -> None:
        readme = directory / "README"
        is_bundle = readme.is_file() and readme.read_bytes().startswith(TITLE.encode())
        if not is_bundle and directory.exists() and (not directory.is_dir() or any(directory.iterdir())):
            raise ArtifactError(f"bundle_dir is {directory}, which is neither empty nor a bundle. Set bundle_dir to a new directory.")
        self.directory = directory
        self.digests: dict[str, str] = {}
        self.changed = False
        self.add_text_file("README", README)

    def add_text_file(self, name: str, text: str) -> None:
        """Add a file with the given content."""
        self._write_if_changed(name, text)
        self.digests[name] = hashlib.sha256(text.encode()).hexdigest()

    def _write_if_changed(self, name: str, text: str) -> None:
        path = self.directory / name
        if not path.is_file() or path.read_bytes() != text.encode():
            path.parent.mkdir(parents=True, exist_ok=True)
            atomic_files.write(path, text.encode(), durable=True)
            self.changed = True

    def add_cached_file(self, name: str, source: Path, sha256: str = "") -> None:
        """Add a file from the cache. The copy is verified against `sha256`."""
        sha256, dest = sha256 or artifacts.file_digest(source), self.directory / name
        if self.digests.get(name) != sha256 and not (dest.is_file() and artifacts.file_digest(dest) == sha256):
            if not artifacts.copy_verified(source, dest, sha256):
                raise ArtifactError(f"{source} is damaged. Delete it and run playbooks/bundle.yml again.")
            self.changed = True
        self.digests[name] = sha256

    def add_download(self, url: str, source: Path, sha256: str) -> None:
        """Add a file that was downloaded from a URL."""
        self.add_cached_file(f"downloads/{sha256[:16]}/{artifacts.url_file_name(url)}", source, sha256)

    def add_spark_archive(self, archive: Path) -> None:
        """Add a Spark archive from the cache, together with a JSON file that holds its component versions and cache key."""
        found = artifacts.read_valid_cache_record(archive)
        if not found:
            raise ArtifactError(f"{archive} is damaged. Delete it and run playbooks/bundle.yml again.")
        self.add_cached_file(f"spark/{archive.name}", archive, found[0])
        self.add_text_file(f"spark/{archive.name}.json", json.dumps(found[1], indent=1, sort_keys=True) + "\n")

    def add_wheels(self, cache: Path, lock: str, pinned: Mapping[str, str], hosts: Sequence[Target], controllers: Sequence[Target]) -> None:
        """Add the Python packages. `lock` is the text of sparkd's lock file, and `pinned` has the SHA-256 of other wheels by name."""
        for name, sha256 in pinned.items():
            self.add_cached_file(f"wheels/{name}", wheels.fetch_pinned_wheel(name, sha256, cache), sha256)
        setuptools = wheels.fetch_setuptools_wheel(cache)
        self.add_cached_file(f"{wheels.BUILD_FOLDER}/{setuptools.name}", setuptools)
        for target in dict.fromkeys([*hosts, *controllers]):
            with artifacts.cache_lock(cache, "sparkd"):
                paths = wheels.fetch_target_wheels(target, lock, cache)
            for path in paths if target in hosts else ():
                self.add_cached_file(f"wheels/{target}/{path.name}", path)
            # The controller also needs setuptools and sparkd's dependencies, because scripts/bootstrap builds and installs sparkd there.
            for path in [setuptools, *paths, *fetch_controller_wheels(target, cache)] if target in controllers else ():
                self.add_cached_file(f"controller/{path.name}", path)
        self.add_text_file("controller/requirements.txt", "".join(f"{line}\n" for line in CONTROLLER))

    def add_python_packages(self, cache: Path, requirements: Sequence[str], hosts: Sequence[Target]) -> None:
        """Add the lock and the wheels of spark_python_packages. An earlier bundle in the directory keeps its versions."""
        earlier = self.directory / python_lock.BUNDLED
        previous = earlier.read_text(encoding="utf-8") if earlier.is_file() else ""
        has_new_target = not all((self.directory / f"wheels/{target}").is_dir() for target in hosts)
        lock = python_lock.resolve_requirements_lock(requirements, hosts, previous, has_new_target=has_new_target)
        self.add_text_file(python_lock.BUNDLED, lock)
        for target in hosts:
            for path in python_lock.fetch_locked_wheels(lock, target, cache):
                self.add_cached_file(f"wheels/{target}/{path.name}", path)

    def write_manifest_and_prune(self) -> int:
        """Write the manifest, delete the files that the bundle no longer needs, and return the bundle's size in bytes."""
        self._write_if_changed(MANIFEST, "".join(f"{sha256}  {name}\n" for name, sha256 in sorted(self.digests.items())))
        for folder in FOLDERS:
            for path in sorted((self.directory / folder).rglob("*"), reverse=True):
                if path.is_file() and str(path.relative_to(self.directory)) not in self.digests:
                    path.unlink()
                    self.changed = True
                elif path.is_dir() and not any(path.iterdir()):
                    path.rmdir()
        return sum((self.directory / name).stat().st_size for name in self.digests)
