"""Tests a job's page, its logs and a failover in Chromium, against real clusters."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster_helpers import leading
from playwright.sync_api import Page, expect
from support.polling import until

from sparkd.up import LocalCluster, Shape

#: Prints 242,000 bytes to stdout.
LONG_OUTPUT = "seq -f 'line %016g' 11000"
EXPECTED_OUTPUT = "".join(f"line {number:016}\n" for number in range(1, 11001))


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    properties = {"spark.sparkd.log.maxBytes": "1m", "spark.sparkd.log.keep": "1"}
    with LocalCluster(tmp_path_factory.mktemp("up"), Shape(masters=1, workers=1, recovery="filesystem", properties=properties)) as running:
        yield running


def leader_url(cluster: LocalCluster) -> str:
    return f"http://127.0.0.1:{leading(cluster).web}"


def open_job(page: Page, cluster: LocalCluster, driver_id: str) -> None:
    page.goto(f"{leader_url(cluster)}/driver/?driverId={driver_id}")


def download(page: Page) -> tuple[str, str]:
    """Choose Download, and return the file's name and text."""
    with page.expect_download() as started:
        page.get_by_role("link", name="Download").click()
    return started.value.suggested_filename, started.value.path().read_text()


def test_each_attempt_has_its_logs_and_the_page_starts_with_the_exception(page: Page, cluster: LocalCluster, tmp_path: Path) -> None:
    program = "import os, sys\nif not os.path.exists(sys.argv[1]):\n os.mkdir(sys.argv[1]); raise KeyError('first')\nint('<second>')"
    driver_id = cluster.submit("python3", "-c", program, str(tmp_path / "ran"), retries=1, name="long_name_" * 15)
    cluster.wait_driver(driver_id, "FAILED", timeout_s=60)
    page.set_viewport_size({"width": 390, "height": 844})
    open_job(page, cluster, driver_id)
    expect(page.locator("#alerts")).to_have_text(re.compile(r"^\s*ValueError: invalid literal .* '<second>'"))
    expect(page.locator("#exception")).to_be_in_viewport()
    assert page.evaluate("document.documentElement.scrollWidth") <= 390
    page.get_by_role("link", name="stderr of attempt 1").click()
    expect(page.locator("#log")).to_contain_text("KeyError: 'first'")
    page.get_by_role("link", name="Attempt 2", exact=True).click()
    expect(page.locator("#log")).to_contain_text("<second>")
    for url in (page.url, f"http://127.0.0.1:{cluster.ports.workers[0].web}/logPage/?driverId={driver_id}&logType=stderr"):
        page.goto(url)
        expect(page.locator(".back")).to_contain_text("long_name_")
        assert page.evaluate("document.documentElement.scrollWidth") <= 390


def test_raw_and_download_have_the_whole_log(page: Page, cluster: LocalCluster) -> None:
    driver_id = cluster.submit("sh", "-c", LONG_OUTPUT)
    cluster.wait_driver(driver_id, "FINISHED")
    open_job(page, cluster, driver_id)
    page.get_by_role("link", name="stdout").click()
    expect(page.locator("#log")).to_be_in_viewport(ratio=1)
    assert download(page) == (f"{driver_id}-attempt-1-stdout.txt", EXPECTED_OUTPUT)
    page.get_by_role("link", name="Raw").click()
    page.wait_for_url("**/raw?*")
    assert page.locator("pre").text_content() == EXPECTED_OUTPUT


def test_follow_updates_the_range_and_reports_the_end(page: Page, cluster: LocalCluster, tmp_path: Path) -> None:
    driver_id = cluster.submit("sh", "-c", f"echo first; until test -e {tmp_path}/go; do sleep 0.1; done; {LONG_OUTPUT}")
    while not cluster.wait_driver(driver_id, "RUNNING").get("started_ms"):
        page.wait_for_timeout(100)
    page.goto(f"{leader_url(cluster)}/logs/?driverId={driver_id}")
    page.get_by_label("Follow").check()
    expect(page.locator("#log-range")).to_have_text("0 B \N{EN DASH} 6 B of 6 B")
    expect(page.locator("#log-status")).to_be_empty()
    (tmp_path / "go").touch()
    expect(page.locator("#log-status")).to_have_text("The process has ended.")
    expect(page.locator("#log-range")).to_have_text("0 B \N{EN DASH} 236.3 KiB of 236.3 KiB")
    assert page.locator("#log").text_content() == f"first\n{EXPECTED_OUTPUT}"
    expect(page.get_by_label("Follow")).to_have_count(0)


def test_the_beginning_of_a_rotated_log_is_reported_as_missing(page: Page, cluster: LocalCluster) -> None:
    driver_id = cluster.submit("sh", "-c", "seq -f 'line %016g' 200000")
    cluster.wait_driver(driver_id, "FINISHED")
    page.goto(f"{leader_url(cluster)}/logs/?driverId={driver_id}")
    page.get_by_role("link", name="Beginning").click()
    expect(page.locator("#log-gaps")).to_contain_text("log rotation has deleted them")
    expect(page.get_by_role("link", name="Older")).to_have_count(0)
    name, text = download(page)
    assert name.endswith("-partial.txt") and text.startswith("[sparkd: The first") and text.endswith("line 0000000000200000\n")


def test_the_masters_copy_replaces_the_log_of_a_stopped_worker(page: Page, tmp_path: Path) -> None:
    with LocalCluster(tmp_path / "up", Shape(masters=1, workers=1, recovery="filesystem")) as cluster:
        driver_id = cluster.submit("sh", "-c", f"{LONG_OUTPUT}; echo no such table >&2; exit 1")
        cluster.wait_driver(driver_id, "FAILED")
        until(lambda: any(b"no such table" in path.read_bytes() for path in (cluster.directory / "recovery/uploads").glob("[0-9a-f]" * 64)))
        cluster.kill("worker-1", restart=False)
        open_job(page, cluster, driver_id)
        expect(page.locator("#stderr")).to_contain_text("from the masters' copy")
        page.get_by_role("link", name="stdout").click()
        expect(page.locator("#log-gaps")).to_contain_text("This is only a part of the log")
        name, text = download(page)
        assert name.endswith("-partial.txt") and text.partition("\n")[2] == EXPECTED_OUTPUT[-64 * 1024 :]
        page.get_by_role("link", name="stderr").click()
        expect(page.locator("#log")).to_have_text("no such table")
        expect(page.locator("#log-copy")).to_be_visible()


def test_the_masters_copy_the_log_of_a_driver_that_a_stopping_worker_terminates(page: Page, tmp_path: Path) -> None:
    with LocalCluster(tmp_path / "up", Shape(masters=1, workers=1, recovery="filesystem")) as cluster:
        driver_id = cluster.submit("sh", "-c", f"echo halfway; touch {tmp_path}/started; exec sleep 600")
        until((tmp_path / "started").exists)
        cluster.stop("worker-1")
        page.goto(f"{leader_url(cluster)}/logs/?driverId={driver_id}&attempt=1")
        expect(page.locator("#log")).to_have_text("halfway")
        expect(page.locator("#log-copy")).to_be_visible()


def test_follow_leads_to_the_next_attempt(page: Page, cluster: LocalCluster, tmp_path: Path) -> None:
    script = f"mkdir {tmp_path}/ran || exec echo second; until test -e {tmp_path}/go; do sleep 0.1; done; exit 1"
    driver_id = cluster.submit("sh", "-c", script, retries=1)
    until((tmp_path / "ran").exists)
    page.goto(f"{leader_url(cluster)}/logs/?driverId={driver_id}")
    page.get_by_label("Follow").check()
    (tmp_path / "go").touch()
    expect(page.get_by_role("link", name="Open attempt 2")).to_be_visible()
    cluster.wait_driver(driver_id, "FINISHED")
    page.get_by_role("link", name="Open attempt 2").click()
    expect(page.locator("#log")).to_have_text("second")
    page.get_by_role("link", name="Attempt 1").click()
    expect(page.get_by_role("link", name="Open attempt 2")).to_be_visible()


def test_a_phone_shows_the_last_lines_of_a_shell_job_and_large_buttons(page: Page, cluster: LocalCluster) -> None:
    driver_id = cluster.submit("sh", "-c", "echo psql: no such table >&2; exit 1")
    cluster.wait_driver(driver_id, "FAILED")
    page.set_viewport_size({"width": 390, "height": 844})
    open_job(page, cluster, driver_id)
    expect(page.locator("#last-lines pre")).to_have_text("psql: no such table")
    assert page.locator(".buttons a").first.bounding_box()["height"] >= 44
    page.goto(leader_url(cluster))
    assert page.get_by_role("button", name="Apply").bounding_box()["height"] >= 44


def test_a_failover_with_filesystem_recovery(page: Page, tmp_path: Path) -> None:
    with LocalCluster(tmp_path / "up", Shape(masters=2, workers=1, recovery="filesystem")) as cluster:
        old = leading(cluster)
        new = next(master for master in cluster.ports.masters if master != old)
        page.set_viewport_size({"width": 1280, "height": 300})
        page.goto(leader_url(cluster))
        expect(page.locator(".addresses")).to_contain_text(re.compile(r"spark://127.0.0.1:\d+,127.0.0.1:\d+"))
        expect(page.get_by_role("navigation", name="Masters").locator(".master")).to_have_count(2)
        expect(page.locator("#live")).to_have_text("live")
        page.locator("footer").scroll_into_view_if_needed()
        assert page.evaluate("scrollY") > 100
        cluster.kill(old.name, restart=False)
        link = page.locator("#notice").get_by_role("link")
        expect(link).to_be_in_viewport()
        link.click()
        page.wait_for_url(f"http://127.0.0.1:{new.web}/")
        expect(page.locator(".headline .state")).to_have_text("ALIVE")


def test_a_kill_after_a_failover_leads_to_the_job_on_the_new_leader(page: Page, tmp_path: Path) -> None:
    with LocalCluster(tmp_path / "up", Shape(masters=2, workers=1, recovery="filesystem")) as cluster:
        old, driver_id = leading(cluster), cluster.submit("sleep", "600")
        open_job(page, cluster, driver_id)
        expect(page.locator(".master")).to_have_count(2)
        expect(page.locator("#live")).to_have_text("live")
        page.get_by_role("button", name="Kill").click()
        cluster.kill(old.name, restart=False)
        cluster.wait_alive()
        cluster.start_one(old.name)
        cluster.wait_standbys()
        expect(page.locator("#notice")).to_contain_text("This master is no longer the leader.")
        page.locator("#kill-yes").click()
        expect(page.get_by_text("No action was taken")).to_be_visible()
        page.get_by_role("link", name="Open this page on the leader").click()
        page.wait_for_url(f"{leader_url(cluster)}/driver/?driverId={driver_id}")
        expect(page.get_by_role("button", name="Kill")).to_be_visible()
