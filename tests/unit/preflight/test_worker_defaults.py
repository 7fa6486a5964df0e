"""Preflight reports the portable defaults that workers have and masters lack."""

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import inheritance

ZONE = {"spark.sql.session.timeZone": "Asia/Tokyo"}


def problems(master, worker):
    hosts = {"m": {"spark_defaults": master}, "w": {"spark_defaults": worker}}
    return list(inheritance.check_inherited_defaults(inventory({"spark_masters": ["m"], "spark_workers": ["w"]}, {}, hosts)))


def test_a_default_that_reaches_no_job_is_a_warning():
    problem = one(problems({}, ZONE))
    assert (problem.hosts, problem.warning) == (("w",), True)
    assert "spark.sql.session.timeZone" in problem.problem


@pytest.mark.parametrize(("master", "worker"), [(ZONE, ZONE), (ZONE, {}), ({}, {"spark.db.password": "x", "spark.db.file": "/data/db"})])
def test_defaults_that_the_leader_or_the_worker_supplies_are_accepted(master, worker):
    assert problems(master, worker) == []
