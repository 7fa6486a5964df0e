from typing import Any
from xml.etree import ElementTree

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.drills.made_report import LATE, TWICE, check, made

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports.junit import render_junit_xml


def read(*reports: dict[str, Any]) -> ElementTree.Element:
    return ElementTree.fromstring(render_junit_xml(reports))  # noqa: S314 - Trusted input.


def test_a_suite_for_each_drill_and_a_case_for_each_check() -> None:
    root = read(made(checks=[check(), LATE, TWICE]), made("standby_kill", daemons="apache", deployment="lab3"))
    assert root.attrib == {"name": "drills", "tests": "4", "failures": "1", "errors": "0", "skipped": "1"}
    first, second = root
    assert (first.tag, first.get("name"), second.get("name")) == ("testsuite", "sparkd.lab.leader_kill", "apache.lab3.standby_kill")
    cases = first.findall("testcase")
    assert [case.get("name") for case in cases] == ["without a leader", "without a leader", "times with two leaders"]
    # CI systems show a measurement in seconds as the test's duration.
    assert [case.get("time") for case in cases] == ["0.915", "2.500", None]
    failure, skipped = cases[1].find("failure"), cases[2].find("skipped")
    assert failure is not None and failure.get("message") == "2.5 s, at most 2 allowed"
    assert skipped is not None and skipped.get("message") == "allowed: a and b led at the same time"
    assert list(cases[0]) == []
    assert {one.get("name"): one.get("value") for one in first.iter("property")}["spark"] == "4.3.0"


@pytest.mark.parametrize(
    ("report", "why"),
    [
        (made(aborted="the seat is gone"), "the seat is gone"),
        (made(refused="one master"), "one master"),
        (made(checks=[]), "no checks were evaluated"),
    ],
)
def test_aborted_or_refused_drill_is_an_error(report: dict[str, Any], why: str) -> None:
    root = read(report)
    assert (root.get("tests"), root.get("errors"), root.get("failures")) == ("1", "1", "0")
    error = root.find("testsuite/testcase/error")
    assert error is not None and error.get("message") == why


def test_no_reports_give_an_empty_suite() -> None:
    assert read().get("tests") == "0"


@given(st.text())
def test_arbitrary_host_output_gives_valid_xml(text: str) -> None:
    bad = check(text=text, ok=False, why=text)
    root = read(made(text or "x", checks=[bad], deployment=text), made(aborted=text or "x"))
    assert len(root.findall("testsuite")) == 2 and len(list(root.iter("failure"))) == 1
