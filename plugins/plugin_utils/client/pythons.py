"""Describe the cluster's Python versions for a client bundle. No I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from ...module_utils.install.downloads.sparkd_tree import Target
from ...module_utils.install.software import python_extras, python_packages
from ..install.downloads import python_lock


@dataclass(frozen=True)
class Pythons:
    """The deployed Python versions. The mappings' keys are minor versions, such as 3.12."""

    default: str = ""
    environment: str = ""  # The current environment's directory. It is empty without spark_python_packages.
    packages: Mapping[str, Mapping[str, str]] = field(default_factory=dict)  # The package versions of each Python.
    extra_launchers: Mapping[str, str] = field(default_factory=dict)


def deployed_python_versions(masters: Sequence[python_packages.Probe], packages_dir: str) -> Pythons:
    """Return the Python versions that the masters report."""
    if not masters:
        return Pythons()
    default = masters[0]["target"].partition("-")[0]
    targets = {default: masters[0]["target"]}
    launchers = {}
    # A master that was unreachable during the last site.yml lacks a new version.
    for master in masters:
        for version, extra in master["extras"].items():
            if version != default and extra["target"] and extra["activated"] and not extra["retired"]:
                targets[version] = extra["target"]
                launchers[version] = python_extras.launcher_path(packages_dir, version)
    lock, _ = python_packages.deployed_locks(masters)
    packages = {
        version: python_lock.locked_versions(lock, Target.parse_target(target)) if lock else {} for version, target in targets.items()
    }
    environment = f"{packages_dir}/{python_packages.environment_name(lock)}" if lock else ""
    return Pythons(default, environment, packages, launchers)


def format_requirements_txt(pythons: Pythons) -> str:
    """Return a bundle's requirements.txt. A package version that only some Pythons have gets an environment marker."""
    markers_by_pin: dict[str, list[str]] = {}
    for python, packages in pythons.packages.items():
        for name, version in packages.items():
            markers_by_pin.setdefault(f"{name}=={version}", []).append(f"python_version == '{python}'")
    lines = []
    for pin, markers in markers_by_pin.items():
        is_common = len(markers) == len(pythons.packages)
        lines.append(f"{pin}\n" if is_common else f"{pin}; {' or '.join(markers)}\n")
    return "".join(lines)
