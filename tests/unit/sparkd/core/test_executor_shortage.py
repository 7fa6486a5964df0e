"""A running job without executors says why, and names the jobs that hold the capacity."""

from itertools import count
from types import SimpleNamespace

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.commands.progress import Progress
from sparkd.core import events
from sparkd.core.ownership import Role, User
from sparkd.core.values import Policy, Queue
from sparkd.core.visibility import cluster_view_for_client
from sparkd.http import views

BUSY = "The job has no executors: no available worker has 1 core(s) and 512 MiB free."


class BlockedJob(CoreHarness):
    """The notebooks of ada and bob hold five cores, and the driver of ada's job has the sixth core."""

    def __init__(self, cores=6, queues=()):
        super().__init__(Policy(queues=queues))
        self.add_worker(cores=cores, memory_mb=16384, spark_lines=("3.5", "4.3"))
        self.own_notebook = self.register_app(an_app("sales", max_cores=2, owner="ada"))
        self.other_notebook = self.register_app(an_app("salaries", max_cores=3, owner="bob"))
        self.driver_id = self.submit(a_driver(owner="ada"))
        self.sync()
        self.app_id = self.register_app(an_app(driver_id=self.driver_id, owner="ada"))
        self.sync()

    def warnings(self, role=Role.OPERATOR):
        """Return the warning in the job's row and the warning in its status."""
        cluster = cluster_view_for_client(self.cluster, User("ada", role))
        return cluster.describe_executor_shortage(cluster.applications[self.app_id]), views.driver_details_json(
            cluster, self.driver_id
        ).get("warning", "")


def test_the_warning_starts_after_a_normal_wait_and_ends_with_the_first_executor():
    job = BlockedJob()
    job.pass_time(9)
    assert job.warnings() == ("", "")
    job.pass_time(2)
    holders = (
        f"On the suitable workers, {job.other_notebook} (salaries, user bob) has 3 core(s) and 1536 MiB;"
        f" {job.own_notebook} (sales, user ada) has 2 core(s) and 1024 MiB."
    )
    assert job.warnings() == (BUSY, f"{BUSY} {holders} For details, run `sparkd explain {job.app_id}`.")
    assert holders in job.cluster.explain_entity_state(job.driver_id)
    job.handle(events.UnregisterApplication(job.own_notebook))
    job.sync()
    job.pass_time(11)
    assert job.warnings() == ("", "")


def test_follow_reports_each_shortage_once_while_the_holders_change():
    job = BlockedJob()
    healthy = views.driver_details_json(job.cluster, job.driver_id)
    job.pass_time(11)
    blocked = views.driver_details_json(job.cluster, job.driver_id)
    other_holders = views.driver_details_json(cluster_view_for_client(job.cluster, User("ada", Role.SUBMITTER)), job.driver_id)
    assert blocked["warning"] != other_holders["warning"]
    client = SimpleNamespace()
    lines = []
    times_s = count(step=60)
    progress = Progress(client, job.driver_id, lines.append, lambda: next(times_s))
    for status, reports in ((blocked, 1), (other_holders, 1), (healthy, 1), (blocked, 2)):
        client.driver = {job.driver_id: status}.get
        progress.poll_driver_if_due()
        assert lines.count(f"sparkd submit: warning: {BUSY}") == reports


def test_only_visible_jobs_are_named():
    job = BlockedJob()
    job.pass_time(11)
    _, warning = job.warnings(Role.SUBMITTER)
    assert "(sales, user ada) has 2 core(s) and 1024 MiB; other jobs have 3 core(s) and 1536 MiB." in warning
    view = cluster_view_for_client(job.cluster, User("ada", Role.SUBMITTER))
    assert view.application_no_executors_warning(view.applications[job.app_id]) == warning
    shown = " ".join((warning, *view.explain_entity_state(job.driver_id)))
    assert not any(word in shown for word in (job.other_notebook, "salaries", "bob"))


def test_an_idle_dynamic_allocation_has_no_warning():
    job = BlockedJob()
    job.handle(events.RequestExecutors(0, job.app_id, ((0, 0),)))
    job.pass_time(11)
    assert job.warnings() == ("", "")


def test_the_reason_stays_the_same_while_reservations_start_and_expire():
    job = BlockedJob(queues=(Queue("default", 100),))
    has_reservation = set()
    for _ in range(30):
        job.pass_time(11)
        has_reservation.add(bool(job.cluster.reservation_statuses()))
        assert job.warnings()[0] == BUSY
    assert has_reservation == {False, True}


def test_a_full_queue_names_only_its_own_jobs():
    job = BlockedJob(cores=12, queues=(Queue("default", 10, 50), Queue("other", 10)))
    elsewhere = job.submit(a_driver(4, queue="other"))
    job.pass_time(11)
    _, warning = job.warnings()
    assert f"queue default would exceed its maximum. In that queue, {job.other_notebook} " in warning
    assert elsewhere not in warning


def test_a_row_does_not_scan_the_processes(monkeypatch):
    job = BlockedJob()
    job.pass_time(11)
    monkeypatch.delattr("sparkd.core.explain.holders.find_capacity_holders")
    assert job.cluster.describe_executor_shortage(job.cluster.applications[job.app_id]) == BUSY


@pytest.mark.parametrize(
    ("options", "text"),
    [({"spark_line": "4.0"}, "needs Spark 4.0, but the suitable workers have 3.5, 4.3."), ({"grace_s": 5}, "supports --retries")],
)
def test_a_missing_version_or_feature_is_named(options, text):
    harness = CoreHarness()
    harness.add_worker(spark_lines=("4.3", "3.5"), features=())
    assert text in harness.cluster.driver_no_executors_warning(harness.submit(a_driver(kind="python", **options)), ())


def test_a_queued_driver_names_each_of_the_three_largest_jobs_once():
    harness = CoreHarness(Policy(queues=(Queue("default", 100),)))
    harness.add_worker(cores=10, memory_mb=8192)
    for _ in range(5):
        harness.register_app(an_app(driver_id=harness.submit(a_driver(name="etl")), max_cores=1))
        harness.sync()
    _, _, holders = harness.cluster.explain_entity_state(harness.submit(a_driver()))
    assert holders.count("(etl) has 2 core(s)") == 3
    assert holders.endswith("other jobs have 4 core(s) and 2048 MiB.")


def test_executors_beyond_the_request_are_explained():
    job = BlockedJob()
    job.handle(events.RequestExecutors(0, job.other_notebook, ((0, 1),)))
    assert "requests 1 executor(s), but keeps 3" in " ".join(job.cluster.explain_entity_state(job.other_notebook))
