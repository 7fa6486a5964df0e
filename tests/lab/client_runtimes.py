"""Run drivers and Connect clients on this machine with the hosts' versions of Python and Java.

The hosts have Debian 12, whose Python and Java are those that scripts/spark-homes provides for the older Spark versions.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

from labs import GATEWAY, Lab
from spark_runtimes import older_java_home, older_python
from support.data_servers import CACHE, spark_home

HOSTS_PYTHON = "3.11"
HOSTS_JAVA = "17"
#: PySpark needs these packages for Spark Connect. The hosts' default packages have the same major version of pandas.
CONNECT_PACKAGES = ("grpcio", "grpcio-status", "googleapis-common-protos", "pandas>=2.2,<3", "pyarrow", "zstandard", "pyyaml")


def create_virtualenv(directory: Path, *packages: str) -> Path:
    """Create a virtual environment with the hosts' Python version, pip and some packages, and return its directory."""
    # Debian's Python can lack ensurepip, so the test run's own pip installs the packages.
    subprocess.run([older_python(), "-m", "venv", "--without-pip", directory], check=True)
    install = [sys.executable, "-m", "pip", "--python", directory / "bin/python", "install", "--quiet", "--no-compile"]
    subprocess.run([*install, "pip", *packages], check=True)
    return directory


def cached_virtualenv(name: str, *packages: str) -> Path:
    """Return a virtual environment with the hosts' Python version from the download cache. Create it if its packages differ."""
    directory = CACHE / f"lab-{name}-{HOSTS_PYTHON}"
    record = directory / "packages"
    if not (directory / "bin/python").exists() or not record.exists() or record.read_text().splitlines() != list(packages):
        create_virtualenv(directory, *packages)
        record.write_text("\n".join(packages))
    return directory


def connect_virtualenv() -> Path:
    """Return a virtual environment with the hosts' Python version for a Connect client that uses a Spark installation's PySpark."""
    return cached_virtualenv("connect", *CONNECT_PACKAGES)


def client_environ(virtualenv: Path | None = None) -> dict[str, str]:
    """Return the environment of a user who has the hosts' Java, and has activated a virtual environment.

    The default virtual environment has the hosts' Python version and no packages.
    """
    virtualenv = virtualenv or cached_virtualenv("driver")
    java_home = older_java_home()
    return os.environ | {"JAVA_HOME": str(java_home), "PATH": f"{virtualenv}/bin:{java_home}/bin:{os.environ['PATH']}"}


def start_client_driver(lab: Lab, program: Path, options: str, stderr) -> subprocess.Popen:
    """Start a PySpark program on this machine, as a notebook runs. Its standard input and output are pipes."""
    home = spark_home(re.search(r"spark-(\d+\.\d+\.\d+)", lab.on_host("spark-a", "ls /opt/spark"))[1])
    environment = {
        "SPARK_HOME": str(home),
        "PYTHONPATH": os.pathsep.join(map(str, home.glob("python/lib/*.zip"))),
        "PYSPARK_SUBMIT_ARGS": f"--conf spark.driver.host={GATEWAY} {options} pyspark-shell",
    }
    return subprocess.Popen(
        lab.bundle_command("python3", program),
        cwd=lab.directory,
        env=client_environ() | environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=stderr,
        text=True,
    )
