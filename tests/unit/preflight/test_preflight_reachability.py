"""Which unreachable hosts a run may skip."""

import pytest
from support.preflight_samples import sample_facts, sample_need

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import measured as preflight_measured
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import reachability


@pytest.mark.parametrize(
    ("limit", "workers", "allowed"),
    [
        ("10%", 2, 1),
        ("10%", 29, 2),
        ("10%", 200, 20),
        ("2.5%", 200, 5),
        ("100%", 7, 7),
        ("0%", 200, 0),
        (0, 200, 0),
        (3, 200, 3),
        ("3", 200, 3),
        *((invalid, 200, None) for invalid in ("101%", -1, 0.1, "", "many", True, None, [1])),
    ],
)
def test_the_limit_is_a_count_or_a_percentage(limit: object, workers: int, allowed: int | None) -> None:
    assert reachability.max_unreachable_workers(limit, workers) == allowed


@pytest.mark.parametrize(
    ("groups", "plain"),
    [
        (["spark_workers"], True),
        (["spark_workers", "spark_clients", "rack1"], True),
        (["spark_workers", "spark_masters"], False),
        (["spark_workers", "zookeeper"], False),
        (["spark_workers", "spark_history"], False),
        (["spark_clients"], False),
    ],
)
def test_a_plain_worker_runs_no_other_service(groups: list[str], plain: bool) -> None:
    assert reachability.is_worker_only_host(groups) is plain


def test_the_error_says_how_to_raise_the_limit() -> None:
    assert not reachability.check_unreachable_worker_limit(["a", "b"], 20, "10%")
    (problem,) = reachability.check_unreachable_worker_limit(["a", "b", "c"], 20, "10%")
    assert problem.hosts == ("a", "b", "c")
    assert "preflight_max_unreachable_workers=3" in problem.fix


def test_a_switch_of_the_daemon_implementation_needs_every_worker() -> None:
    assert not reachability.check_unreachable_worker_limit([], 20, "100%", switching=True)
    (problem,) = reachability.check_unreachable_worker_limit(["a"], 20, "100%", switching=True)
    assert problem.variable == "spark_daemons"


@pytest.mark.parametrize(
    ("need", "switching"), [({"daemons": "sparkd"}, False), ({"daemons": "apache"}, True), ({"daemons": "", "migrating": True}, True)]
)
def test_a_switch_is_detected_from_the_running_daemons(need: dict[str, object], switching: bool) -> None:
    measured = {"m": {"facts": sample_facts(daemons={"spark-master.service": "sparkd"})}}
    assert preflight_measured.changes_daemon_implementation({"m": sample_need(**need)}, measured) is switching
