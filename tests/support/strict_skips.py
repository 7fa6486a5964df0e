"""A pytest plugin that fails skipped tests if CI=true, because CI must provide everything that a test needs.

The exceptions are reasons that start with "not applicable", and tests that need root in a run without root.
"""

import os

import pytest


def strict(report):
    if report.skipped and os.environ.get("CI") == "true" and not hasattr(report, "wasxfail"):
        reason = report.longrepr[2].removeprefix("Skipped: ")
        if not reason.startswith("not applicable") and not ("root" in reason and os.geteuid() != 0):
            report.outcome, report.longrepr = "failed", f"With CI=true, this test must not be skipped: {reason}"
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    return strict((yield))


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report():
    return strict((yield))
