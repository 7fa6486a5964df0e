"""The work that a migration would lose, and the measured time without a leader."""

import json
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import parse_poll_history
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services.migrate_rules import (
    Gap,
    Work,
    find_work_at_risk,
    format_migration_summary,
    measure_longest_leader_gap,
    migration_blocked_error,
)


def leader(**more: Any) -> dict[str, Any]:
    return {"endpoint": "h1:8080", "status": "ALIVE", "apps": [], "drivers": [], **more}


STANDBY = {"endpoint": "h2:8080", "status": "STANDBY", "apps": [], "drivers": []}
APP = {"id": "app-1", "name": "shell", "state": "RUNNING"}
DRIVER = {"id": "driver-1", "state": "SUBMITTED"}


def test_an_idle_leader_allows_the_migration() -> None:
    assert find_work_at_risk([leader(), STANDBY]).has_no_work


@pytest.mark.parametrize(
    ("listed", "words"),
    [
        ({"apps": [APP]}, ["1 application(s): app-1 (shell, RUNNING)", "accept_application_loss", "migrate_drain=true"]),
        ({"apps": [{**APP, "state": "WAITING"}]}, ["app-1 (shell, WAITING)"]),
        ({"drivers": [DRIVER]}, ["1 driver(s): driver-1 (SUBMITTED)", "accept_driver_loss"]),
        ({"drivers": [DRIVER] * 10, "unlisted_drivers": 90}, ["100 driver(s): driver-1", "and 92 more"]),
        ({"apps": [{**APP, "id": f"app-{number}"} for number in range(20)]}, ["20 application(s): app-0", "and 12 more"]),
    ],
)
def test_the_error_lists_running_work_and_the_options(listed: dict[str, Any], words: list[str]) -> None:
    found = find_work_at_risk([STANDBY, leader(**listed)])
    assert not found.has_no_work
    text = migration_blocked_error(found, "sparkd")
    assert [word for word in words if word not in text] == []
    assert ("accept_driver_loss" in text) == ("drivers" in listed), "only the relevant option is suggested"


def test_without_a_leader_the_running_work_is_unknown() -> None:
    found = find_work_at_risk([STANDBY, {"endpoint": "h1:8080", "error": "refused"}])
    assert not found.has_no_work
    assert "h2:8080: STANDBY; h1:8080: refused" in migration_blocked_error(found, "apache")
    assert not find_work_at_risk([STANDBY], accept_applications=True).has_no_work
    assert find_work_at_risk([STANDBY], accept_applications=True, accept_drivers=True).has_no_work


def test_schedules_block_the_migration_unless_their_loss_is_accepted() -> None:
    answers = [leader(schedules=["hourly", "nightly"])]
    assert not find_work_at_risk(answers, accept_applications=True).has_no_work
    assert "hourly, nightly" in migration_blocked_error(find_work_at_risk(answers), "sparkd")
    assert find_work_at_risk(answers, accept_drivers=True).has_no_work


def test_accepted_losses_do_not_block_the_migration() -> None:
    both = [leader(apps=[APP], drivers=[DRIVER])]
    assert find_work_at_risk(both, accept_applications=True).drivers and not find_work_at_risk(both, accept_applications=True).applications
    assert find_work_at_risk(both, accept_drivers=True).applications and not find_work_at_risk(both, accept_drivers=True).drivers
    assert find_work_at_risk(both, accept_applications=True, accept_drivers=True) == Work()


def observed(*spans: tuple[float, float, int]) -> list[str]:
    """Return observer lines, one per 50 ms, for a master that is ALIVE with the given number of workers during these spans."""
    lines = []
    for tick in range(1200):
        at = tick / 20
        workers = next((count for begin, end, count in spans if begin <= at < end), None)
        output = {"status": None} if workers is None else {"status": "ALIVE", "alive_workers": workers}
        lines.append(json.dumps({"kind": "master", "name": "h1", "begin": at, "end": at + 0.01, **output}))
    return lines


def test_the_gap_is_the_longest_time_without_a_leader() -> None:
    found = measure_longest_leader_gap(parse_poll_history(observed((0, 10, 2), (24, 30, 0), (30, 60, 2)), ["h1"]), 2)
    assert found.seconds == pytest.approx(14.06, abs=0.01)
    assert found.workers_back_s == pytest.approx(20.06, abs=0.01)
    assert measure_longest_leader_gap(parse_poll_history(observed((0, 10, 2), (24, 60, 1)), ["h1"]), 2).workers_back_s is None
    assert measure_longest_leader_gap(parse_poll_history(observed(), ["h1"]), 2) == Gap(None, None)
    assert measure_longest_leader_gap(parse_poll_history(observed((20, 60, 2)), ["h1"]), 2) == Gap(None, None), (
        "the leader was gone before the observation began"
    )


def test_the_summary_names_the_remaining_manual_step() -> None:
    line = format_migration_summary("lab", "apache", "sparkd", Gap(14.06, 20.1), 2)
    assert line.startswith("MIGRATED: lab runs Apache's daemons; 14.1 s without an ALIVE master, all 2 workers back after 20.1 s")
    assert "set spark_daemons: apache in the inventory" in line
    assert "inventory" not in format_migration_summary("lab", "sparkd", "sparkd", Gap(1.0, None), 2)
    assert "was not measured" in format_migration_summary("lab", "sparkd", "sparkd", Gap(None, None), 2)
