"""The status of a host that was reinstalled."""

import pytest
from support.status_samples import GROUPS, SHARED, probes

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import Host, evaluate_health


def report(responses):
    return evaluate_health(SHARED, [Host(name, GROUPS[name], response) for name, response in responses.items()])


@pytest.mark.parametrize(("load", "playbook"), [("not-found", "site.yml"), ("loaded", "start.yml")])
def test_the_advice_depends_on_whether_the_unit_is_installed(load, playbook):
    names = ("spark-master.service", "spark-worker.service", "spark-shuffle.service", "zookeeper.service")
    units = {name: {"load": load, "active": "inactive", "sub": "dead"} for name in names}
    problems = report(probes() | {"b": {"units": units}})["problems"]
    fixes = [problem["fix"] for problem in problems if problem["host"] == "b"]
    assert len(fixes) == len(names) and all(playbook in fix for fix in fixes)


def test_unknown_drivers_cause_a_warning():
    responses = probes()
    responses["a"]["master"]["drivers"] = [{"id": "driver-1", "state": "RUNNING"}, {"id": "driver-2", "state": "UNKNOWN"}]
    status = report(responses)
    (warning,) = status["warnings"]
    assert status["healthy"] and "driver-2" in warning and "driver-1" not in warning
