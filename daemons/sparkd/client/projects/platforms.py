"""Describes the platform for which the client builds packages. No I/O."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from packaging import tags
from packaging.markers import Marker
from packaging.requirements import Requirement
from packaging.version import Version

from ...shared.versions import to_minor_version
from .errors import BuildError
from .versions import Installed, Offer, parse_worker_versions

#: The workers' Spark provides these packages.
PROVIDED = ("pyspark", "pyspark-client", "pyspark-connect", "py4j")
#: The glibc 2 versions for which uv has a manylinux target.
GLIBC_MINORS = (17, 28, *range(31, 41))


def select_build_target(pythons: Mapping[str, str]) -> tuple[str, str]:
    """Return the Python version and uv's platform name. `pythons` maps each worker platform to one of its hosts. Raises BuildError."""
    if not pythons:
        raise BuildError("Cannot build the requirements, because no worker has reported its Python. Start a current sparkd worker.")
    platforms = [text.split() for text in pythons]
    if len({(version, machine) for version, machine, _ in platforms}) > 1:
        listed = ", ".join(f"{host} has Python {' on '.join(text.split()[:2])}" for text, host in sorted(pythons.items()))
        raise BuildError(
            f"Cannot build the requirements, because the workers differ: {listed}. During an operating system upgrade, an operator "
            "must drain the workers of one version, because builds ignore drained workers. Otherwise use spark_python_packages."
        )
    oldest = min(int(glibc.split(".")[1]) for _, _, glibc in platforms)
    return platforms[0][0], f"{platforms[0][1]}-manylinux_2_{max(minor for minor in GLIBC_MINORS if minor <= max(oldest, 17))}"


@dataclass(frozen=True)
class Platform:
    """A job's Python, uv's name for the workers' platform, and the job's Spark versions."""

    python: str
    name: str
    spark: tuple[str, ...] = ()
    #: All versions of the workers, which messages name as alternatives.
    offer: Offer = field(default_factory=Offer)

    @classmethod
    def from_cluster(cls, cluster: Mapping[str, Any], offer: Offer | None = None, python: Installed | None = None) -> Platform:
        """Return the platform for the leader's response to GET /uploads, with the selected or default versions. Raises BuildError."""
        offer = offer or parse_worker_versions(cluster)
        platforms = cluster["pythons"]
        if python and python.path:  # The workers' default Pythons may then differ.
            platforms = {f"{python.minor_version} {platform.partition(' ')[2]}": host for platform, host in platforms.items()}
        _, name = select_build_target(platforms)
        return cls((python or offer.pythons[0]).version, name, offer.job_spark_versions, offer)

    def __str__(self) -> str:
        """Return the platform as messages name it."""
        return f"Python {self.python} on {self.name}"

    @property
    def python_minor_version(self) -> str:
        """The Python version without its patch number."""
        return to_minor_version(self.python)

    def wheel_tags(self) -> frozenset[tags.Tag]:
        """Return the tags of the wheels that the workers can load."""
        machine, _, glibc_minor = self.name.partition("-manylinux_2_")
        systems = ["linux", "manylinux1", "manylinux2010", "manylinux2014"]
        systems += [f"manylinux_2_{minor}" for minor in range(int(glibc_minor) + 1)]
        platforms = [f"{system}_{machine}" for system in systems]
        version = Version(self.python_minor_version).release
        interpreter = f"cp{self.python_minor_version.replace('.', '')}"
        return frozenset((*tags.cpython_tags(version, [interpreter], platforms), *tags.compatible_tags(version, interpreter, platforms)))

    def satisfies_marker(self, marker: Marker | str | None, **selection: str | frozenset[str]) -> bool:
        """Return whether an environment marker holds on the workers. `selection` sets extra, extras or dependency_groups."""
        if not marker:
            return True
        full_version = f"{self.python}.0" if self.python == self.python_minor_version else self.python
        environment = {
            "implementation_name": "cpython",
            "implementation_version": full_version,
            "os_name": "posix",
            "platform_machine": self.name.partition("-")[0],
            "platform_python_implementation": "CPython",
            "platform_release": "0",
            "platform_system": "Linux",
            "python_full_version": full_version,
            "python_version": self.python_minor_version,
            "sys_platform": "linux",
        }
        return Marker(str(marker)).evaluate({**environment, **selection})

    def select_applicable_requirements(self, requirements: Iterable[Requirement], extras: Iterable[str] = ()) -> tuple[Requirement, ...]:
        """Return the requirements that apply to the workers, without their markers."""
        selected = []
        for requirement in requirements:
            if any(self.satisfies_marker(requirement.marker, extra=extra) for extra in ("", *extras)):
                unconditional = Requirement(str(requirement))
                unconditional.marker = None
                selected.append(unconditional)
        return tuple(selected)
