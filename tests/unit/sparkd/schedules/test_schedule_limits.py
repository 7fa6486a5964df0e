"""The space that schedules take in the state store."""

from dataclasses import replace

import pytest
from support.daemons.schedule_world import JOB, time_of

from sparkd.client import Refused
from sparkd.core.schedule_records import KnownRequest, Peak, Result, Schedule, SkippedRuns, Span, WriteHistory
from sparkd.core.values import Policy
from sparkd.schedules import backfills, history, ledger, limits, outbox, written_dates

MIB = 1 << 20
LARGE = ["true", "x" * 60_000]


def restart(world, store_bytes):
    world.policy = replace(world.policy, max_store_bytes=store_bytes)
    world.fail_over()


def uploads(count):
    return [{"kind": "file", "name": f"part-{number}.csv", "sha256": f"{number:064x}", "size": 1} for number in range(count)]


@pytest.mark.parametrize(("argv", "expected"), [(LARGE, 5), (["true", "x" * 200], 15)], ids=["large", "small"])
def test_schedules_leave_space_for_their_runs_and_for_submissions(stopped_world, argv, expected):
    world = stopped_world
    restart(world, MIB)
    with pytest.raises(Refused, match=r"schedule delete.*spark.sparkd.store.maxBytes"):
        for number in range(40):
            world.deploy(name=f"job{number}", argv=argv)
    assert len(world.leader.cluster().schedules) == expected
    world.client().submit(JOB, "by hand")
    world.at("02:00")
    assert len(world.drivers()) == expected + 1


def test_queued_runs_count_towards_the_share_of_the_schedules(stopped_world):
    world = stopped_world
    restart(world, MIB)
    for number in range(15):
        world.deploy(name=f"job{number}")
    with pytest.raises(Refused, match="all schedules may have 524288"):
        for number in range(15):
            world.client().run_schedule(f"job{number}", "id", "2025-01-01..2026-12-31", queue=True)


def test_after_the_limit_is_lowered_only_a_larger_update_is_rejected(world):
    for number in range(16):
        world.deploy(name=f"job{number}", argv=LARGE)
    restart(world, MIB)
    with pytest.raises(Refused, match=r"store is full.*Schedules take 9\d{5} bytes.*schedule delete"):
        world.client().submit(JOB, "first")
    with pytest.raises(Refused, match="all schedules may have 524288"):
        world.deploy(name="job0", argv=[*LARGE, "y" * 1000])
    world.deploy(name="job0", argv=LARGE)
    for number in range(3):
        world.deploy(name=f"job{number}")
    world.client().submit(JOB, "second")


def test_a_full_history_fits_into_the_reserve(world):
    world.deploy()
    reserved = limits.reserved_state_store_bytes(world.leader.cluster().schedules["nightly"])
    for day in range(1, history.MAX_RESULTS + 3):
        assert world.at("02:00", day)[-1] == time_of("02:00", day)
        world.finish("FAILED")
    schedule = world.leader.cluster().schedules["nightly"]
    assert limits.record_size_bytes(schedule) <= limits.reserved_state_store_bytes(schedule) == reserved


def test_the_largest_results_and_write_history_fit_into_the_reserve():
    time_s, time_ms, request, peak = 1_800_000_000, 1_800_000_000_000, "f" * 24, Peak(99_999, 99_999)
    version = "git 3f2a91c07b1d-dirty, files 9c41d0e57a22"
    result = Result(time_s, "FAILED", "driver-20270109115253-0005", None, True, time_ms, request, version, 9_999_999, peak, peak, "unknown")
    writes = WriteHistory(
        has_written=True,
        target="x" * (written_dates.MAX_TARGET_BYTES + 3),
        dropped_s=((time_s, time_s),) * written_dates.MAX_DROPPED_RANGES,
        skipped=(SkippedRuns(request, 1000, time_s, time_s, time_ms),) * written_dates.MAX_SKIPPED_REQUESTS,
    )
    empty = Schedule("nightly", "0 2 * * *", "UTC", JOB, time_s, time_ms, deployed_ms=time_ms, last_success_ms=time_ms, notify="team")
    full = replace(
        empty,
        results=(result,) * history.MAX_RESULTS,
        writes=writes,
        ledger=(Span(time_s, time_s, ledger.DISMISSED),) * ledger.MAX_SPANS,
        requests=(KnownRequest(request, "f" * 8, 10**6),) * backfills.MAX_REQUESTS,
        moved_cursor_s=time_s,
        forgotten_s=time_s,
        removed_runs=10**6,
    )
    for _ in range(outbox.MAX_OUTBOX + 1):
        full = outbox.add_failure(full, result)
    assert len(full.outbox) == outbox.MAX_OUTBOX
    assert limits.record_size_bytes(full) <= limits.reserved_state_store_bytes(full)


@pytest.mark.extra
def test_ten_years_of_hourly_runs_with_every_tenth_failing_fit_into_the_reserve():
    start_s, hours = 1_798_761_600, 10 * 8766
    schedule = Schedule("hourly", "0 * * * *", "Europe/Berlin", JOB, start_s, 1000 * start_s, notify="team")
    reserved = limits.reserved_state_store_bytes(schedule)
    for hour in range(1, hours + 1):
        time_s = start_s + 3600 * hour
        state = "FINISHED" if hour % 10 else "FAILED"
        run = Result(time_s, state, f"driver-20270109115253-{hour:04}", ended_ms=1000 * time_s, duration_ms=60_000, wrote="yes")
        schedule = history.record_outcome(replace(schedule, cursor_s=time_s, results=(*schedule.results, run)), run)
        if hour % 1000 == 0:
            assert limits.record_size_bytes(schedule) <= reserved
    failed_hours = [(span.last_s - start_s) // 3600 for span in ledger.select_failures(schedule)]
    assert len(failed_hours) >= ledger.MAX_SPANS - ledger.RECENT_SPANS
    assert failed_hours == list(range(failed_hours[0], hours + 1, 10))
    assert schedule.forgotten_s == start_s + 3600 * (failed_hours[0] - 10)
    assert len(schedule.outbox) + schedule.unlisted_failures == hours // 10


def test_the_default_store_fits_the_largest_schedules():
    largest = 2 * limits.MAX_SUBMISSION_BYTES + limits.GROWTH_RESERVE_BYTES  # A record has the list of uploads twice.
    assert limits.MAX_SCHEDULES * largest < Policy().max_store_bytes * limits.STATE_SHARE


def test_the_advice_depends_on_what_makes_a_submission_large(world):
    with pytest.raises(Refused, match=r"600 uploads .* --working-dir\.$"):
        world.deploy(uploads=uploads(600))
    with pytest.raises(Refused, match="Put large arguments in a file"):
        world.deploy(uploads=uploads(100), argv=LARGE)
