"""The exit code of a real spark-submit that waits for a driver in cluster mode."""

import subprocess
import zipfile

import pytest
from pyspark_apps import environment
from spark_programs import MARGIN_S, home_of, two_line_cluster
from support.polling import until

pytestmark = pytest.mark.gate

#: Without a SparkContext, each driver starts quickly.
PROGRAM = """\
public class Job {
  public static void main(String[] arguments) throws Exception {
    Thread.sleep(arguments[0].equals("KILLED") ? 600_000 : 0);
    if (arguments[0].equals("FAILED")) {
      throw new IllegalStateException("the job fails on purpose");
    }
  }
}
"""


@pytest.mark.parametrize("line", ["4.3", pytest.param("3.5", marks=pytest.mark.interop)])
def test_only_a_finished_driver_and_a_successful_kill_command_give_0(tmp_path, line):
    home = home_of(line)
    environ = environment(home, tmp_path / "conf")
    (tmp_path / "Job.java").write_text(PROGRAM)
    subprocess.run(["javac", "--release", "17", tmp_path / "Job.java"], check=True)
    with zipfile.ZipFile(tmp_path / "job.jar", "w") as jar:
        jar.write(tmp_path / "Job.class", "Job.class")

    with two_line_cluster(tmp_path / "cluster", [home], masters=1, workers=1) as cluster:
        submit = [home / "bin/spark-submit", "--master", cluster.master_url, "--deploy-mode", "cluster", "--driver-memory", "512m"]
        submit += ["--conf", "spark.standalone.submit.waitAppCompletion=true", "--class", "Job", f"file:{tmp_path}/job.jar"]
        codes = {}
        for state in ("FINISHED", "FAILED", "KILLED"):
            with subprocess.Popen([*submit, state], env=environ, cwd=tmp_path) as process:
                try:
                    if state == "KILLED":
                        (driver,) = until(lambda: cluster.client().drivers("RUNNING"), MARGIN_S)
                        kill = [home / "bin/spark-class", "org.apache.spark.deploy.Client", "kill", cluster.master_url, driver["id"]]
                        codes["kill command"] = subprocess.run(kill, env=environ, cwd=tmp_path, timeout=MARGIN_S).returncode
                    codes[state] = process.wait(MARGIN_S)
                finally:
                    process.kill()
        assert sorted(row["state"] for row in cluster.client().drivers()) == ["FAILED", "FINISHED", "KILLED"]
    assert codes == {"FINISHED": 0, "FAILED": 255, "KILLED": 255, "kill command": 0}
