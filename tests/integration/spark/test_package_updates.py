"""Drivers and executors keep starting processes while Java is replaced, and new jobs start afterwards."""

import shutil

import pytest
from archived_homes import cluster_of, linked_home
from spark_programs import MARGIN_S, home_of

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.spark_config import JAVA_OPTS, JAVA_OPTS_FILE
from sparkd.client import new_request_id

pytestmark = pytest.mark.slow

#: Replaces the helper when both JVMs are running. The executor must then start Python, and both JVMs must start chmod.
PROGRAM = """\
import os, sys
from pyspark import SparkContext

context = SparkContext()
context._jsc.sc().range(0, 1, 1, 1).count()
helper = sys.argv[2]
assert helper.startswith(context._jvm.System.getProperty("java.home"))
os.unlink(helper)
os.symlink("/bin/false", helper)
context.range(100, numSlices=2).saveAsTextFile(sys.argv[1])
context.stop()
"""
OWN_OPTIONS = {
    f"spark.{role}.{kind}JavaOptions": "-XX:TieredStopAtLevel=1" for role in ("driver", "executor") for kind in ("extra", "default")
}
PROPERTIES = OWN_OPTIONS | {"spark.executor.memory": "512m", "spark.cores.max": "1", "spark.ui.enabled": "false"}


@pytest.fixture
def environ(tmp_path):
    """An installation whose JAVA_HOME is a symlink to a private JRE in a versioned directory, as on RHEL."""
    environ = linked_home(home_of("4.3"), tmp_path / "spark")
    (tmp_path / "spark/conf" / JAVA_OPTS_FILE).write_text(JAVA_OPTS)
    shutil.copytree(
        environ["JAVA_HOME"], tmp_path / "java-1", ignore=shutil.ignore_patterns("jmods", "legal"), ignore_dangling_symlinks=True
    )
    (tmp_path / "jre").symlink_to("java-1")
    return environ | {"JAVA_HOME": str(tmp_path / "jre")}


def test_a_job_starts_after_the_jre_has_moved_and_survives_the_next_update(environ, tmp_path):
    program = tmp_path / "program.py"
    program.write_text(PROGRAM)
    output = tmp_path / "output"
    with cluster_of(environ, tmp_path / "cluster") as cluster:
        cluster.wait_alive(workers=1)
        (tmp_path / "java-1").rename(tmp_path / "java-2")
        (tmp_path / "jre").unlink()
        (tmp_path / "jre").symlink_to("java-2")
        arguments = [str(output), str(tmp_path / "java-2/lib/jspawnhelper")]
        description = {"kind": "python", "resource": str(program), "arguments": arguments, "memory_mb": 512, "properties": PROPERTIES}
        driver = cluster.client().submit(description, new_request_id())
        assert cluster.wait_driver(driver, "FINISHED", "FAILED", "ERROR", timeout_s=MARGIN_S)["state"] == "FINISHED"
    assert (tmp_path / "java-2/lib/jspawnhelper").is_symlink()
    assert sorted(int(line) for path in output.glob("part-*") for line in path.read_text().split()) == list(range(100))
