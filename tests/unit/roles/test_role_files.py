"""The tables of host files in the role READMEs agree with the code."""

import re
from pathlib import Path

import yaml
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import claims

ROWS = [(role, row) for role, rows in yaml.safe_load((ROOT / "docs/reference/role-files.yml").read_text()).items() for row in rows]
SOURCES = {source for _, row in ROWS for source in row["from"]}
NAMES = {Path(path).name for _, row in ROWS for path in row["paths"]}
#: These templates produce a command, or files on the controller.
NOT_INSTALLED = ("client/", "drills/", "monitoring/", "connect/balancer.cfg.j2", "scala/verify.sh.j2")


def test_each_task_and_source_exists() -> None:
    assert [(role, row["task"]) for role, row in ROWS if not (ROOT / "roles" / role / "tasks" / row["task"]).is_file()] == []
    for source in SOURCES:
        path, _, name = source.partition(":")
        text = (ROOT / path).read_text()
        assert not name or re.search(rf"(?m)^(def {name}\(|{name}:)", text), source


def test_each_template_unit_and_claimed_file_is_listed() -> None:
    templates = {str(path.relative_to(ROOT / "templates")) for path in ROOT.glob("templates/**/*.*")}
    assert {f"templates/{name}" for name in templates if not name.startswith(NOT_INSTALLED)} - SOURCES == set()
    assert {*claims.SPARK_UNITS, claims.ZOOKEEPER_UNIT, *claims.SPARK_FILES, *claims.ZOOKEEPER_FILES} - NAMES == set()


def test_each_listed_file_name_occurs_in_the_code() -> None:
    code = "".join(path.read_text() for pattern in ("roles/**/*.yml", "plugins/**/*.py", "templates/*.*") for path in ROOT.glob(pattern))
    assert {name for name in NAMES if any(part not in code for part in re.split(r"[A-Z]{4,}", name))} == set()
