"""The report of restore.yml names an account that can see the restored drivers."""

from __future__ import annotations

from pathlib import Path

import jinja2
import pytest
import yaml

VARIABLES = Path(__file__).parents[2] / "roles/restore/vars/main.yml"


@pytest.mark.parametrize(("separate", "account"), [(False, "spark"), (True, "root")])
def test_the_report_names_an_operator_account(separate: bool, account: str) -> None:
    role, environment = yaml.safe_load(VARIABLES.read_text()), jinja2.Environment(autoescape=True)
    environment.filters["spark_ha.standalone.restore_driver_report"] = lambda _result, _master, user, _untouched: user
    values = {"spark_user": "spark", "cluster_option": {"spark_separate_users": separate}}
    operator = environment.from_string(role["_restore_operator"]).render(values)
    assert environment.from_string(role["_restore_driver_report"]).render(values, _restore_operator=operator) == account
