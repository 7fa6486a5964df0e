"""Runs the shuffle service for separate users (PerAppShuffle.java) as its systemd unit does."""

import contextlib
import re
import socket
import subprocess
from pathlib import Path

from pyspark_apps import JAVA
from spark_programs import MARGIN_S
from spark_runtimes import spark_environ
from support.polling import until

from sparkd.localcluster.spec import free_ports
from sparkd.rpc.spark.auth_settings import cipher_properties
from sparkd.settings import SparkAuth

SOURCE = Path(__file__).resolve().parents[3] / "jvm/shuffle/PerAppShuffle.java"
UNIT = SOURCE.parents[2] / "templates/systemd/spark-shuffle.service.j2"


@contextlib.contextmanager
def shuffle_service(home, root):
    """Yield the port of a service that finds the applications in the directory `secrets` below `root`."""
    (port,) = free_ports(1)
    (root / "secrets").mkdir(exist_ok=True)
    properties = cipher_properties(SparkAuth("", "ctr")) | {"spark.shuffle.service.port": port, "spark.local.dir": root}
    options = " ".join((JAVA, f"-Djava.io.tmpdir={root}", *(f"-D{key}={value}" for key, value in properties.items())))
    environment = spark_environ(home) | {"SPARK_CONF_DIR": str(root), "JAVA_TOOL_OPTIONS": options}
    environment |= dict(re.findall(r"(?m)^Environment=(JDK_JAVA_OPTIONS)=(.*)", UNIT.read_text()))
    command = [home / "bin/spark-class", "org.codehaus.janino.SimpleCompiler", SOURCE, "PerAppShuffle", root / "secrets"]

    def listens() -> bool:
        assert process.poll() is None, (root / "log").read_text()
        with socket.socket() as probe:
            return not probe.connect_ex(("127.0.0.1", port))

    with (root / "log").open("wb") as log, subprocess.Popen(command, env=environment, stdout=log, stderr=log) as process:
        try:
            until(listens, MARGIN_S, (root / "log").read_text)
            yield port
        finally:
            process.kill()
