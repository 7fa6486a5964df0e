"""Spark installations with a class data archive, as site.yml creates them."""

from __future__ import annotations

import getpass
import os
import shutil
import sys
from pathlib import Path

from pyspark_apps import LOG4J
from spark_runtimes import runtime_variables

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import archive_build
from sparkd.shared import class_archive
from sparkd.up import LocalCluster

ROOT = Path(__file__).resolve().parents[3]


def linked_home(source: Path, home: Path) -> dict[str, str]:
    """Create an installation that links to the files of `source`, and return the environment of its clients and daemons."""
    for name in ("jars", "conf"):
        (home / name).mkdir(parents=True)
    for path in (*(source / name for name in ("bin", "python", "RELEASE")), *(source / "jars").iterdir()):
        (home / path.relative_to(source)).symlink_to(path)
    (home / "conf/log4j2.properties").write_text(LOG4J)
    java_home = os.environ.get("JAVA_HOME") or str(Path(shutil.which("java") or "java").resolve().parent.parent)
    environ = {name: value for name, value in os.environ.items() if not name.startswith(("SPARK_", "PYSPARK_"))}
    environ |= {"SPARK_HOME": str(home), "JAVA_HOME": java_home, "PYSPARK_PYTHON": sys.executable, "SPARK_LOCAL_IP": "127.0.0.1"}
    return environ | runtime_variables(source)


def add_archive(environ: dict[str, str]) -> dict[str, str]:
    """Build the archive of an installation from `linked_home`, and return an environment that uses it."""
    home = Path(environ["SPARK_HOME"])
    (home / "python3").symlink_to(sys.executable)
    shutil.copy(class_archive.__file__, home)
    # Other accounts cannot reach a test's directories.
    archive_build.build_class_archive(f"{environ['JAVA_HOME']}/bin/java", str(home), str(home / "conf"), sys.executable, getpass.getuser())
    return environ | {"BASH_ENV": str(shutil.copy(ROOT / "templates/class_archive.sh", home))}


def cluster_of(environ: dict[str, str], directory: Path) -> LocalCluster:
    """Return a cluster whose only worker shares the configuration directory with the clients, as on a deployed host."""
    (directory / "worker-1").mkdir(parents=True)
    (directory / "worker-1/conf").symlink_to(f"{environ['SPARK_HOME']}/conf")
    return LocalCluster(directory, environ=environ, masters=1, workers=1, cores=4, memory_mb=4096, recovery="filesystem")
