"""The report of restore.yml names an account that can see the restored drivers."""

import jinja2
import pytest
import yaml
from jinja2.nativetypes import NativeEnvironment
from support.project import ROOT

VARIABLES = ROOT / "roles/restore/vars/main.yml"


@pytest.mark.parametrize(("separate", "account"), [(False, "spark"), (True, "root")])
def test_the_report_names_an_operator_account(separate: bool, account: str) -> None:
    role, environment = yaml.safe_load(VARIABLES.read_text()), jinja2.Environment(autoescape=True)
    environment.filters["spark_ha.standalone.restore_driver_report"] = lambda _result, _master, user, _untouched: user
    values = {"spark_user": "spark", "cluster_option": {"spark_separate_users": separate}}
    operator = environment.from_string(role["_restore_operator"]).render(values)
    assert environment.from_string(role["_restore_driver_report"]).render(values, _restore_operator=operator) == account


@pytest.mark.parametrize("file", ["check_restorable.yml", "report.yml"])
def test_the_plan_and_the_report_include_missing_uploads(file: str) -> None:
    tasks, environment = yaml.safe_load((VARIABLES.parents[1] / "tasks" / file).read_text()), NativeEnvironment()
    environment.filters["spark_ha.standalone.runnable"] = str
    uploads = environment.from_string(yaml.safe_load(VARIABLES.read_text())["_restore_upload_report"])
    values = {f"_restore_{name}_report": [] for name in ("store", "worker", "secrets", "driver")}
    values["_restore_upload_report"] = uploads.render(_restore_plan={"missing_uploads": ["a", "b"]})
    (message,) = (task["ansible.builtin.debug"]["msg"] for task in tasks if "ansible.builtin.debug" in task)
    assert environment.from_string(message).render(values) == "a\nb"
