"""Read the pinned downloads from the files that define them, and list the releases that are avoided on purpose."""

import re
import sys
import tomllib
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import yaml
from lib.pin_status import Hold, Pin, Project, Source
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name, parse_wheel_filename
from packaging.version import Version

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "collections"))

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software import python_builds  # noqa: E402
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared import connectors, versions  # noqa: E402

#: Maps a pin's group and name to its hold.
HOLDS = {
    ("zookeeper", "org.apache.zookeeper:zookeeper"): Hold("==3.9.*", "Spark includes 3.9, and only 3.9 is tested as an upgrade from it."),
    ("connectors", "com.google.protobuf:protobuf-java"): Hold("<4", "Delta Lake's Connect plugin is compiled against Protocol Buffers 3."),
    ("controller", "cryptography"): Hold("<50", "With newer versions, ansible-core prints a deprecation warning on every command."),
    ("tools", "myst-parser"): Hold("!=5.3.0", "5.3.0 needs markdown-it-py 4.5, which does not resolve."),
}


def _exact_pin(group: str, project: Project, version: str, scope: str = "") -> Pin:
    return Pin(group, project, f"=={version}", scope, HOLDS.get((group, project.name)))


def _read_yaml(path: str) -> Any:
    return yaml.safe_load((ROOT / path).read_text())


def _read_spark_pins() -> Iterator[Pin]:
    """Yield the default version, and the newest release with a checksum of each other minor version."""
    project = Project(Source.PYPI, "pyspark")
    default = _read_yaml("roles/cluster/defaults/main.yml")["spark_version"]
    yield _exact_pin("spark", project, default)
    tested = sorted(_read_yaml("roles/spark/vars/main.yml")["_spark_checksums"]["pypi"], key=Version)
    newest_by_minor_version = {versions.to_minor_version(version): version for version in tested}
    for minor_version, version in reversed(newest_by_minor_version.items()):
        if version != default:
            yield _exact_pin("spark", project, version, scope=f"=={minor_version}.*")


def _read_zookeeper_pins() -> Iterator[Pin]:
    version = _read_yaml("roles/zookeeper/defaults/main.yml")["zookeeper_version"]
    yield _exact_pin("zookeeper", Project(Source.MAVEN, "org.apache.zookeeper:zookeeper"), version)


def _read_python_pins() -> Iterator[Pin]:
    """Yield each Python archive. The date of its build is the local part of the version."""
    for minor_version, version in python_builds.FULL_VERSIONS.items():
        yield _exact_pin("python", Project(Source.UV, "cpython"), f"{version}+{python_builds.RELEASE}", scope=f"=={minor_version}.*")


def _read_connector_pins() -> Iterator[Pin]:
    """Yield the artifacts with a fixed version. The other artifacts have the version of Spark or of Spark's Hadoop."""
    for connector in connectors.CONNECTORS.values():
        for spark, templates in connector.releases.items():
            for template in templates.split():
                name, _, version = template.rpartition(":")
                if version.startswith("{"):
                    continue
                name = name.format(minor=versions.to_minor_version(spark), scala=versions.scala_version_for_spark(spark))
                yield _exact_pin("connectors", Project(Source.MAVEN, name), version)


def _read_host_package_pins() -> Iterator[Pin]:
    """Yield sparkd's locked dependencies, and the wheel that Apache's masters get."""
    lock = (ROOT / "daemons/sparkd/requirements.lock").read_text()
    for name, version in re.findall(r"^([\w.-]+)==(\S+)", lock, re.MULTILINE):
        yield _exact_pin("hosts", Project(Source.PYPI, name), version)
    name, wheel_version, _, _ = parse_wheel_filename(_read_yaml("roles/spark_master/vars/main.yml")["_spark_master_wheel"])
    yield _exact_pin("hosts", Project(Source.PYPI, name), str(wheel_version))


def _requirement_pins(group: str, requirements: list[str]) -> Iterator[Pin]:
    """Yield the requirements that have an upper limit. The other requirements already accept every new release."""
    for text in requirements:
        requirement = Requirement(text)
        name = canonicalize_name(requirement.name)
        if any(specifier.operator in ("==", "~=", "<", "<=") for specifier in requirement.specifier):
            yield Pin(group, Project(Source.PYPI, name), str(requirement.specifier), hold=HOLDS.get((group, name)))


def _read_job_package_pins() -> Iterator[Pin]:
    """Yield the default packages of jobs. Each upper limit is a hold, because PySpark determines it."""
    for spark, requirements in _read_yaml("roles/cluster/vars/main/main.yml")["cluster_pandas_packages_by_spark"].items():
        for pin in _requirement_pins("jobs", requirements):
            yield replace(pin, hold=Hold(pin.accepted, f"PySpark {spark} needs this limit. See cluster_pandas_packages_by_spark."))


def _read_project_metadata() -> dict[str, Any]:
    return tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]


def _read_controller_pins() -> Iterator[Pin]:
    return _requirement_pins("controller", _read_project_metadata()["dependencies"])


def _read_tool_pins() -> Iterator[Pin]:
    for requirements in _read_project_metadata()["optional-dependencies"].values():
        yield from _requirement_pins("tools", requirements)


_READERS = {
    "spark": _read_spark_pins,
    "zookeeper": _read_zookeeper_pins,
    "python": _read_python_pins,
    "connectors": _read_connector_pins,
    "hosts": _read_host_package_pins,
    "jobs": _read_job_package_pins,
    "controller": _read_controller_pins,
    "tools": _read_tool_pins,
}
GROUPS = tuple(_READERS)


def read_pins(group: str) -> list[Pin]:
    """Return a group's pins without duplicates."""
    return list(dict.fromkeys(_READERS[group]()))
