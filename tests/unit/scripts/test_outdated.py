"""scripts/outdated: its comparison, the pins that it reads, and its clients with a package index on loopback."""

import json
import os
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
import yaml
from lib import pins, release_listings
from lib.pin_status import Comparison, Hold, Listing, Pin, Project, Source, Status, compare_pin, format_report, select_exit_code
from support.inventories import DEFAULTS
from support.project import ROOT

PROJECT = Project(Source.PYPI, "example")
HOLD = Hold("==3.9.*", "3.10 is untested.")
ALL_PINS = [pin for group in pins.GROUPS for pin in pins.read_pins(group)]


@pytest.mark.parametrize(
    ("accepted", "options", "versions", "status", "newest"),
    [
        ("==3.9.7", {}, "3.9.6 3.9.7", Status.CURRENT, "3.9.7"),
        ("==3.9.7", {}, "3.9.7 3.9.10 3.9.8", Status.OUTDATED, "3.9.10"),
        ("==3.9.7", {}, "3.9.7 4.0.0rc1 4.0.0-preview2 4.0.0.dev1 4.0.0.jre7 4.0.0-SNAPSHOT", Status.CURRENT, "3.9.7"),
        ("==3.9.7", {"scope": "==3.9.*"}, "3.9.7 3.10.0", Status.CURRENT, "3.9.7"),
        ("==3.9.7", {"hold": HOLD}, "3.9.7 3.10.0", Status.HELD, "3.10.0"),
        ("==3.9.5", {"hold": HOLD}, "3.9.5 3.9.7 3.10.0", Status.OUTDATED, "3.10.0"),
        ("==3.9.7", {"hold": HOLD}, "3.9.7", Status.CURRENT, "3.9.7"),
        (">=2,<3", {}, "2.0 2.5", Status.CURRENT, "2.5"),
        (">=2,<3", {}, "2.5 3.0", Status.OUTDATED, "3.0"),
        ("==3.12.1+20260101", {}, "3.12.1+20260101 3.12.1+20260201", Status.OUTDATED, "3.12.1+20260201"),
        ("==3.9.7", {}, "3.9.6", Status.UNKNOWN, "?"),
        ("==3.9.7", {}, "", Status.UNKNOWN, "?"),
    ],
)
def test_the_status_of_a_pin(accepted, options, versions, status, newest):
    comparison = compare_pin(Pin("group", PROJECT, accepted, **options), Listing(versions.split()))
    assert (comparison.status, comparison.newest) == (status, newest)


def test_the_report_has_the_reason_of_a_hold_and_the_error_of_a_source():
    listing = Listing(["3.9.5", "3.9.7", "3.10.0"])
    comparisons = [
        compare_pin(Pin("a", PROJECT, "==3.9.7", hold=HOLD), listing),
        compare_pin(Pin("a", PROJECT, "==3.9.5", hold=HOLD), listing),
        compare_pin(Pin("a", PROJECT, "==3.9.5"), Listing(error="pip failed")),
    ]
    assert format_report(comparisons).splitlines() == [
        "GROUP  NAME     PINNED  NEWEST  STATUS     NOTE",
        "a      example  3.9.7   3.10.0  held back  3.10 is untested.",
        "a      example  3.9.5   3.10.0  OUTDATED   Update to 3.9.7. 3.10 is untested.",
        "a      example  3.9.5   ?       UNKNOWN    Cannot read PyPI: pip failed",
        "",
        "0 current, 1 held back, 1 outdated, 1 unknown",
    ]


@pytest.mark.parametrize(
    ("statuses", "code"),
    [([Status.CURRENT, Status.HELD], 0), ([Status.HELD, Status.OUTDATED], 1), ([Status.OUTDATED, Status.UNKNOWN], 3)],
)
def test_the_exit_code(statuses, code):
    assert select_exit_code(Comparison(ALL_PINS[0], status) for status in statuses) == code


def test_the_pins_come_from_the_products_files():
    assert {pin.group for pin in ALL_PINS} == set(pins.GROUPS)
    assert pins.read_pins("spark")[0].accepted == f"=={DEFAULTS['spark_version']}"
    assert [pin.accepted for pin in pins.read_pins("zookeeper")] == [f"=={DEFAULTS['zookeeper_version']}"]
    assert "org.apache.iceberg:iceberg-spark-runtime-3.5_2.12" in {pin.project.name for pin in ALL_PINS}
    assert len(pins.read_pins("hosts")) == (ROOT / "daemons/sparkd/requirements.lock").read_text().count("==")


def test_each_hold_belongs_to_a_pin():
    assert set(pins.HOLDS) <= {(pin.group, pin.project.name) for pin in ALL_PINS}


def test_maven_lists_the_versions_without_reusing_an_old_list(tmp_path, monkeypatch):
    project = Project(Source.MAVEN, "com.example:library")
    monkeypatch.setattr(release_listings, "MAVEN_REPOSITORY", tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert release_listings.fetch_listing(project) == Listing(error="mvn is not installed")

    def fetch_with_maven(commands):
        (tmp_path / "mvn").write_text(f"#!/bin/sh\nPATH={os.defpath}\n{commands}\n")
        (tmp_path / "mvn").chmod(0o755)
        return release_listings.fetch_listing(project)

    directory = tmp_path / "com/example/library"
    write_list = f"mkdir -p {directory}; echo '<version>1.0</version><version>1.1</version>' > {directory}/maven-metadata-central.xml"
    assert fetch_with_maven(write_list) == Listing(["1.0", "1.1"])
    assert fetch_with_maven("true") == Listing([])
    assert fetch_with_maven("echo starting; echo '[ERROR] no route'; exit 1") == Listing(error="mvn failed: [ERROR] no route")


@pytest.mark.extra
def test_the_command_reports_a_new_release_and_an_unreachable_index():
    versions = [pin.accepted.removeprefix("==") for pin in pins.read_pins("spark")]

    class Index(BaseHTTPRequestHandler):
        def do_GET(self):
            files = [{"filename": f"pyspark-{version}.tar.gz", "url": f"pyspark-{version}.tar.gz", "hashes": {}} for version in versions]
            self.send_response(200)
            self.send_header("Content-Type", "application/vnd.pypi.simple.v1+json")
            self.end_headers()
            self.wfile.write(json.dumps({"meta": {"api-version": "1.0"}, "name": "pyspark", "files": files}).encode())

    with HTTPServer(("127.0.0.1", 0), Index) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        environment = {"PIP_CONFIG_FILE": os.devnull, "PIP_INDEX_URL": f"http://127.0.0.1:{server.server_port}"}

        def run():
            return subprocess.run([sys.executable, ROOT / "scripts/outdated", "spark"], env=environment, capture_output=True, text=True)

        current = run()
        versions.append("99.0.0")
        outdated = run()
        server.shutdown()
    unreachable = run()
    assert (current.returncode, outdated.returncode, unreachable.returncode) == (0, 1, 3)
    assert "99.0.0" in outdated.stdout
    assert "Connection refused" in unreachable.stdout


def test_the_weekly_workflow_runs_the_command():
    steps = yaml.safe_load((ROOT / ".github/workflows/weekly.yml").read_text())["jobs"]["outdated"]["steps"]
    assert steps[-1]["run"] == "make outdated"
