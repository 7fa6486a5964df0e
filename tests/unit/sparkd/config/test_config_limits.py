"""The umask and resource limits of spark-env.sh reach the processes that a worker starts."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

import sparkd
from sparkd.config.loader import ConfigError, load_worker_settings

URL = "spark://127.0.0.1:7077"
#: Runs `sparkd worker` with a replacement for the daemon, which starts a command under the real shim.
WORKER = """
import subprocess, sys
from sparkd.commands import daemons
from sparkd.worker import daemon

async def run_worker(settings):
    print(oct(settings.umask), *(soft for soft, _ in settings.ulimits.values()), flush=True)
    code = "import os; from sparkd.processes import shim; "
    code += "shim.run_command_from_spec_file = lambda _: os.system('umask; ulimit -n') and ''; shim.main()"
    subprocess.run([sys.executable, "-c", code, "spec"], check=True)

daemon.run_worker = run_worker
daemons.run_worker_command(sys.argv[1:])
"""


def test_children_of_the_worker_get_the_umask_and_limits(tmp_path: Path) -> None:
    (tmp_path / "spark-env.sh").write_text("ulimit -n 300\numask 002\n")
    environ = {"PATH": os.environ["PATH"], "SPARK_CONF_DIR": str(tmp_path), "PYTHONPATH": str(Path(sparkd.__file__).parents[1])}
    done = subprocess.run([sys.executable, "-c", WORKER, URL], env=environ, capture_output=True, text=True, check=True, umask=0o022)
    assert done.stdout.split() == ["0o2", "300", "0002", "300"], done.stderr


def test_sighup_cannot_be_the_decommission_signal() -> None:
    with pytest.raises(ConfigError, match=r"spark\.worker\.decommission\.signal = 'HUP'.*USR1"):
        load_worker_settings([URL], {"SPARK_WORKER_OPTS": "-Dspark.worker.decommission.signal=HUP"})
