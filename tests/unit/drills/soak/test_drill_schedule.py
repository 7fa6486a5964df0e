"""Tests that a soak schedule depends only on the seed and contains only faults that the cluster supports."""

from collections import Counter
from itertools import pairwise

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.scene import Fault, Pause, Refusal, Scene, Step, Undo, Wait
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills import definitions
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.drill import Drill, Needs
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.soak import fault_sequence as soak

LAB = soak.Shape("sparkd", "ZOOKEEPER", True, 2, 2, 3)


def drill(name: str, **more: object) -> Drill:
    return Drill(name, "leader", name, name, lambda _: [], (), **{"soak": True, **more})


DRILLS = {
    one.name: one
    for one in (
        drill("leader_kill"),
        drill("standby_kill"),
        drill("worker_kill", needs=Needs(workers_min=2)),
        drill("zookeeper_follower_loss", needs=Needs(servers_min=3)),
        drill("leader_hang", lab_only=("apache",)),
        drill("leader_partition", hits=("leader",)),
        drill("of_sparkd", needs=Needs(kinds=("sparkd",))),
        drill("filesystem_restart", needs=Needs(modes=("FILESYSTEM",))),
        drill("rolling_outage", needs=Needs(masters_min=3)),
        drill("of_one", needs=Needs(masters_min=1, masters_max=1)),
        drill("never", soak=False),
    )
}


def test_seed_determines_the_schedule() -> None:
    one, again, other = (soak.generate_schedule(seed, 60, LAB, DRILLS) for seed in (7, 7, 8))
    assert one == again
    assert [turn.drill for turn in one] != [turn.drill for turn in other]


def test_schedule_is_stable_across_releases() -> None:
    first = soak.generate_schedule(1, 5, LAB, {name: DRILLS[name] for name in ("leader_kill", "standby_kill")})[:3]
    assert [(turn.at_s, turn.drill, turn.hold_s, turn.target) for turn in first] == [
        (5.4, "leader_kill", 14.6, 799),
        (46.7, "leader_kill", 5.5, 2248),
        (77.5, "leader_kill", 5.1, 165),
    ]


def test_a_longer_soak_begins_as_the_shorter_one() -> None:
    short, long = soak.generate_schedule(3, 10, LAB, DRILLS), soak.generate_schedule(3, 60, LAB, DRILLS)
    assert long[: len(short)] == short
    assert all(turn.at_s < 600 for turn in short)
    assert len(long) > 4 * len(short) > 0


def test_faults_are_spaced_for_recovery() -> None:
    turns = soak.generate_schedule(5, 600, LAB, DRILLS)
    for one, next_one in pairwise(turns):
        assert next_one.at_s - one.at_s >= one.hold_s + soak.RECOVERY_S + soak.QUIET_S[0] - 0.1
    assert all(soak.HOLD_S[0] <= turn.hold_s <= soak.HOLD_S[1] for turn in turns)
    assert [turn.number for turn in turns] == list(range(1, len(turns) + 1))


def test_supported_faults_are_chosen_by_weight() -> None:
    counted = Counter(turn.drill for turn in soak.generate_schedule(11, 60 * 24, LAB, DRILLS))
    assert set(counted) == set(soak.eligible_drill_names(DRILLS, LAB))
    assert 2.5 < counted["leader_kill"] / counted["standby_kill"] < 6


@pytest.mark.parametrize(
    ("shape", "left_out"),
    [
        (LAB, set()),
        (soak.Shape("sparkd", "ZOOKEEPER", True, 2, 1, 3), {"worker_kill"}),
        (soak.Shape("sparkd", "ZOOKEEPER", True, 2, 2, 1), {"zookeeper_follower_loss"}),
        (soak.Shape("apache", "ZOOKEEPER", True, 2, 2, 3), {"of_sparkd"}),
        (soak.Shape("apache", "ZOOKEEPER", False, 2, 2, 3), {"leader_hang", "of_sparkd"}),
        (soak.Shape("sparkd", "ZOOKEEPER", False, 2, 2, 3), set()),
        (soak.Shape("sparkd", "ZOOKEEPER", True, 2, 2, 3, seat_may_lead=True), {"leader_partition"}),
    ],
)
def test_unsupported_faults_are_not_chosen(shape: soak.Shape, left_out: set[str]) -> None:
    everything = {"leader_kill", "standby_kill", "worker_kill", "zookeeper_follower_loss", "leader_hang", "leader_partition", "of_sparkd"}
    assert set(soak.eligible_drill_names(DRILLS, shape)) == everything - left_out


def test_cluster_without_supported_faults_is_rejected() -> None:
    with pytest.raises(Refusal, match="a soak needs a second master"):
        soak.generate_schedule(1, 60, soak.Shape("sparkd", "NONE", True, 1, 2, 0), DRILLS)


@pytest.mark.parametrize(
    ("minutes", "seed", "named"), [("soon", 1, "drill_minutes is 'soon'"), (0, 1, "drill_minutes is 0"), (1e9, 1, "at most")]
)
def test_invalid_minutes_are_rejected(minutes: object, seed: object, named: str) -> None:
    with pytest.raises(Refusal, match=named):
        soak.parse_minutes_and_seed(minutes, seed)


@pytest.mark.parametrize("seed", ["", "x", "1.5", None])
def test_non_integer_seed_is_rejected(seed: object) -> None:
    with pytest.raises(Refusal, match="drill_seed is"):
        soak.parse_minutes_and_seed("60", seed)
    assert soak.parse_minutes_and_seed("60", "12") == (60.0, 12)


def test_turn_selects_targets_and_duration() -> None:
    scene = Scene(
        "sparkd",
        "ZOOKEEPER",
        True,
        "a",
        "c",
        ("a", "b", "d"),
        ("b", "d"),
        ("c", "e", "f"),
        servers=("z1", "z2", "z3"),
        settings={"x": 2},
    )
    turned = soak.scene_with_rotated_hosts(scene, soak.Turn(1, 0.0, "worker_kill", 7.5, 4))
    assert (turned.standbys, turned.workers, turned.servers) == (("b", "d"), ("e", "f", "c"), ("z2", "z3", "z1"))
    assert turned.settings == {"worker": "e", "x": 2}
    assert turned.masters == scene.masters
    assert soak.summarize_cluster_topology(scene) == soak.Shape("sparkd", "ZOOKEEPER", True, 3, 3, 3)
    assert (
        soak.scene_with_rotated_hosts(Scene("sparkd", "NONE", True, "a", "a", ("a",), (), ()), soak.Turn(1, 0.0, "x", 1.0, 3)).standbys
        == ()
    )


def test_fault_lasts_for_the_scheduled_duration() -> None:
    fault, undo, wait = Fault("f", "a", "x", (("true",),)), Undo("f", "a"), Wait("leads", 60)

    def seconds(*steps: Step) -> list[float]:
        return [step.seconds for step in soak.steps_with_fault_duration(steps, 7.5) if isinstance(step, Pause)]

    assert seconds(Pause(1), fault, wait, Pause(5), undo, Pause(3)) == [1, 7.5, 3]
    assert seconds(fault, Pause(9), Pause(5), undo) == [7.5, 5]
    assert seconds(fault, Pause(5)) == [5]
    assert seconds() == []


def test_every_soak_drill_builds_steps_for_any_target() -> None:
    settings = {
        "units": {"master": "m", "worker": "w", "zookeeper": "z"},
        "session_s": 4,
        "watchdog_s": 0,
        "worker_timeout_s": 10,
        "silence_timeout_s": 10,
        "recover_s": 60,
        "drill_dir": "/d",
        "ports": {"master_pages": {"a": 1, "b": 1}, "zookeeper": [4], "zookeeper_peer": 5, "zookeeper_election": 6},
        "master_directories": ["/x"],
        "zookeeper_directories": ["/x"],
    }
    hosts = ("a", "b", "c")
    for daemons in ("sparkd", "apache"):
        scene = Scene(
            daemons,
            "ZOOKEEPER",
            True,
            "b",
            "c",
            ("a", "b"),
            ("a",),
            ("b", "c"),
            hosts,
            "a",
            {name: f"10.0.0.{place}" for place, name in enumerate(hosts)},
            settings,
        )
        drawn = soak.eligible_drill_names(definitions.DRILLS, soak.summarize_cluster_topology(scene))
        assert len(drawn) >= 12, drawn
        hit = set()
        for name in drawn:
            for target in range(6):
                turn = soak.Turn(1, 0.0, name, 7.5, target)
                steps = soak.steps_with_fault_duration(
                    definitions.DRILLS[name].steps(soak.scene_with_rotated_hosts(scene, turn)), turn.hold_s
                )
                faults = [step for step in steps if isinstance(step, Fault)]
                assert faults, name
                assert all(step.host in hosts for step in faults), name
                if name == "worker_kill":
                    hit |= {step.host for step in faults}
        assert hit == {"b", "c"}
    assert set(soak.WEIGHTS) <= set(soak.eligible_drill_names(definitions.DRILLS, LAB))
