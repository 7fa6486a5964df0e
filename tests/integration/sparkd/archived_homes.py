"""Spark installations with a class data archive, as site.yml creates them."""

from __future__ import annotations

import getpass
import os
import shutil
import sys
from pathlib import Path

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import archive_build
from sparkd import class_archive

ROOT = Path(__file__).resolve().parents[3]


def archived_home(source: Path, home: Path) -> dict[str, str]:
    """Create an installation that links to the files of `source`, build its archive, and return the variables that select it."""
    (home / "conf").mkdir(parents=True)
    for name in ("bin", "jars", "python", "RELEASE"):
        (home / name).symlink_to(source / name)
    (home / "python3").symlink_to(sys.executable)
    shutil.copy(class_archive.__file__, home)
    hook = shutil.copy(ROOT / "templates/class_archive.sh", home)
    java_home = os.environ.get("JAVA_HOME") or str(Path(shutil.which("java") or "java").resolve().parent.parent)
    # Other accounts cannot reach a test's directories.
    archive_build.build(f"{java_home}/bin/java", str(home), sys.executable, getpass.getuser())
    return {"SPARK_HOME": str(home), "JAVA_HOME": java_home, "BASH_ENV": str(hook)}
