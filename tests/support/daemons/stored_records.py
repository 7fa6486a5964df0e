"""Records in format version 2 (fixtures/stored-2), both as a recovery directory and as ZooKeeper nodes (path -> content).

They hold four drivers, one of which is still running, and a PySpark application with two executors.
"""

from collections.abc import Iterable

from sparkd.core.recovery import recover_cluster_state
from sparkd.core.values import Now, Policy, StoredRecord
from support.project import ROOT

STORED = ROOT / "tests/unit/sparkd/fixtures/stored-2"


def check(records: Iterable[StoredRecord]) -> None:
    """Check that a master recovers the complete cluster from these records."""
    state = recover_cluster_state(Policy(), records, Now(wall_ms=1_800_000_000_000, boot_s=1000.0))
    assert not state.unreadable
    drivers = [*state.completed_drivers.values(), *state.drivers.values()]
    states = [(driver.number, driver.state.value, driver.exit_code) for driver in drivers]
    assert states == [(0, "FINISHED", 0), (1, "FAILED", 3), (2, "SUBMITTED", None), (3, "RUNNING", None)]
    assert len(state.driver_queue) == 1
    (application,) = state.applications.values()
    assert (application.description.name, application.description.spark_line, len(application.executors)) == ("kept", "4.3", 2)
    assert len(state.workers) == 2
    assert (state.numbers.drivers, state.numbers.applications) == (4, 1)
