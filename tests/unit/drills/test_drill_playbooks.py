"""Tests that every drill has a playbook with the same name, and that all.yml imports it with the right tags."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.controller import unknown_tags_error
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DRILLS

HOME = Path(__file__).resolve().parents[3] / "playbooks" / "drills"


def plays(name: str) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = yaml.safe_load((HOME / name).read_text(encoding="utf-8"))
    return found


@pytest.mark.parametrize("drill", DRILLS.values(), ids=lambda drill: drill.name)
def test_a_drill_has_a_playbook_of_its_name(drill: Any) -> None:
    (play,) = plays(f"{drill.name}.yml")
    assert play["import_playbook"] == "engine/run.yml"
    assert play["vars"] == {"drill_name": drill.name}
    assert play["name"] == drill.title


def test_every_playbook_belongs_to_a_drill() -> None:
    assert {path.stem for path in HOME.glob("*.yml")} - {"all", "quick", "soak", "heal"} == set(DRILLS)


def test_every_drill_can_be_selected_by_its_tags() -> None:
    *listed, index = plays("all.yml")
    found = {play["import_playbook"].removesuffix(".yml"): set(play["tags"]) for play in listed}
    assert found == {drill.name: drill.selection_tags for drill in DRILLS.values()}
    assert all(play["vars"] == {"drill_many": True} for play in listed)
    assert all(play["name"] == DRILLS[play["import_playbook"].removesuffix(".yml")].title for play in listed)
    assert index["import_playbook"] == "engine/close.yml"


def test_quick_playbook_runs_the_quick_drills() -> None:
    *listed, index = plays("quick.yml")
    assert [play["import_playbook"] for play in listed] == [f"{drill.name}.yml" for drill in DRILLS.values() if drill.quick]
    assert all(play["vars"] == {"drill_many": True} for play in listed)
    assert index["import_playbook"] == "engine/close.yml"


def test_playbooks_stay_thin() -> None:
    assert all(len(path.read_text().splitlines()) < 60 for path in HOME.rglob("*.yml") if path.name != "all.yml")
    # all.yml has one entry for each drill, but no tasks.
    assert all(set(play) <= {"name", "import_playbook", "tags", "vars"} for play in plays("all.yml"))


def test_unknown_tag_error_lists_valid_tags() -> None:
    for run in ({}, {"ansible_run_tags": ["all"]}, {"ansible_run_tags": ["leader_kill", "workers", "lab3", "quick"]}):
        assert unknown_tags_error(run) == ""
    reported = unknown_tags_error({"ansible_run_tags": ["leader_kill", "handovr"]})
    assert "'handovr'" in reported and "handover" in reported and "'leader_kill'" not in reported
