"""Run write_commands_job.py, and compare its results with its expectations."""

import json
import re
import subprocess

from helper_files import HELPERS
from local_path_jobs import OPTIONS

from sparkd.processes.launching import launch


def find_wrong_cases(home, environ, directory, *groups):
    """Return the expected and the actual result of each case in which they differ. `environ` must put the jar on the class path."""
    driver_directory = directory / "driver"
    driver_directory.mkdir()
    environ = environ | {"SPARKD_WRITES_REJECTED": "A test.", "SPARKD_DRIVER_DIR": str(driver_directory), "PYTHONPATH": launch.PYTHON_SITE}
    command = [home / "bin/spark-submit", "--master", "local[1]", *OPTIONS, "--conf", "spark.eventLog.enabled=false"]
    command += [HELPERS / "write_commands_job.py", directory, *groups]
    done = subprocess.run(command, cwd=driver_directory, env=environ, capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, re.sub(r"\n\tat .*", "", done.stdout + done.stderr)[-6000:]
    results = json.loads([line for line in done.stdout.splitlines() if line.startswith('{"0 ')][-1])
    return {case: result for case, result in results.items() if result["expected"] != result["actual"]}
