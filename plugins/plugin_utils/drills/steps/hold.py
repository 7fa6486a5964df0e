"""The step that holds a job of the test application at a defined stage until the fault. roles/drill/files/load.py responds. No I/O."""

import json

from ....module_utils.drills.host import faults
from ....module_utils.drills.scene import Run, Scene

MAP, FETCH = "map", "fetch"
_DESCRIPTIONS = {MAP: "hold a map task on {host}", FETCH: "hold a job before it fetches shuffle data from {host}"}
_TIMEOUT_S = 120
_REQUEST = """
set -e
cd "$1"
rm -f load.response
echo "$2" >load.request.new
mv load.request.new load.request
until [ -s load.response ]; do sleep 0.1; done
cat load.response
grep -qx held load.response
"""


def hold_job_until_fault_step(scene: Scene, stage: str, host: str) -> Run:
    """Return a step that waits until a job is held. The step aborts the drill if the test application has no executor on `host`."""
    request = json.dumps({"stage": stage, "addresses": [host, scene.spark_address_of_host(host)]})
    command = faults.shell_command(_REQUEST, str(scene.settings["drill_dir"]), request)
    return Run("hold", command, may_fail=False, timeout_s=_TIMEOUT_S, what=_DESCRIPTIONS[stage].format(host=host))
