"""A Connect server's scripts create its directories on the configured disks, and delete only these directories."""

import os
import subprocess
from pathlib import Path

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.connect import scratch


def scripts(root, disks, host="a", properties=None):
    variables = {"spark_local_dir": [str(root / disk) for disk in disks], "spark_tmp_dir": str(root)}
    return scratch.build_scratch_dir_scripts(host, variables, properties or {}, str(root / "spark.conf"))


def run(script):
    """Run a script, and return the SPARK_LOCAL_DIRS that it exports."""
    command = ["/bin/sh", "-c", f"{script}\nprintenv SPARK_LOCAL_DIRS || true"]
    return subprocess.check_output(command, env={"PATH": os.environ["PATH"]}, text=True).strip()


def test_a_server_uses_each_available_disk_and_deletes_only_its_own_directories(tmp_path):
    disks = ("disk 1", "missing", "disk2")
    for disk in ("disk 1", "disk2"):
        (tmp_path / disk).mkdir()
    run(scripts(tmp_path, disks, host="a.b").create)
    before = set(tmp_path.rglob("*"))
    local = [Path(path) for path in run(scripts(tmp_path, disks).create).split(",")]
    assert [path.parent.name for path in local] == ["disk 1", "disk2"]
    temporary = Path((tmp_path / "spark.conf").read_text().rpartition("-Djava.io.tmpdir=")[2].strip())
    for directory in (*local, temporary):
        (directory / "spill").touch()
    run(scripts(tmp_path, disks).remove)
    assert set(tmp_path.rglob("*")) == before


def test_a_server_without_a_disk_and_with_its_own_java_options_keeps_its_settings(tmp_path):
    assert not run(scripts(tmp_path, ["missing"], properties={scratch.JAVA_OPTIONS: "-Xss4m"}).create)
    assert not any(tmp_path.iterdir())
