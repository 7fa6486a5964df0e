"""Run jobs that unpack ten times the size of the disk that a master and a worker share. test_leftovers.py mounts the disk."""

import shutil
import sys
from pathlib import Path

from sparkd import cli
from sparkd.shared.disk_space import Space, output_cleanup_threshold
from sparkd.up import LocalCluster, Shape

JOBS = 60


def main(disk: Path, project: Path) -> None:
    size = shutil.disk_usage(disk).total
    (project / "model.bin").write_bytes(bytes(10 * size // JOBS + 1))
    # Uploads must succeed without using the worker's reserve.
    properties = {
        "spark.sparkd.uploads.minFreeSpace": f"{output_cleanup_threshold(Space(size, 0)).size >> 20}m",
        "spark.local.dir": str(disk / "local"),
    }
    shape = Shape(masters=1, workers=1, recovery="filesystem", properties=properties)
    with LocalCluster(disk / "cluster", shape) as cluster:
        submit = ["submit", "--masters={}:{}".format(*cluster.rest[0]), "--wait", "--memory=64m", "--working-dir", str(project)]
        for number in range(JOBS):
            (project / "number").write_text(str(number))  # Each job needs a new upload.
            script = "head -c 4M model.bin > $SPARK_LOCAL_DIRS/spill-$$ && tee result < number"
            assert cli.run([*submit, "--", "sh", "-c", script]) == 0, f"job {number} failed"
        for name in ("stdout", "job/result"):
            kept = sorted(int(path.read_text()) for path in cluster.work_dir("worker-1").glob(f"driver-*/1/{name}"))
            assert kept == list(range(JOBS)), f"only the jobs {kept} still have {name}"


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
