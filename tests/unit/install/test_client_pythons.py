"""A client bundle selects the workers' Python that matches the client's."""

import json
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

import jinja2
import pytest
from ansible.plugins.filter.urlsplit import split_url
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.client import pythons

OWN = f"{sys.version_info.major}.{sys.version_info.minor}"
LAUNCHER = f"/packages/{OWN}/python3"
PINS = ("numpy==2.4.6 ; python_full_version < '3.12'", "numpy==2.6.0 ; python_full_version >= '3.12'", "pandas==2.3.3")
LOCK = "".join(f"{pin} \\\n    --hash=sha256:{'0' * 64}\n" for pin in PINS)


def master(extras: dict[str, dict[str, int]]) -> dict[str, Any]:
    reports = {version: {"target": f"{version}-x86_64", "activated": 1, "retired": 0, **fields} for version, fields in extras.items()}
    return {"target": "3.11-x86_64", "current": "env", "activated": 1, "locks": {"env": LOCK}, "extras": reports}


def test_only_active_extra_versions_are_offered() -> None:
    updated = master({"3.11": {}, "3.12": {"retired": 2}, "3.13": {"activated": 0}, "3.14": {}})
    assert pythons.deployed_python_versions([master({}), updated], "/packages").extra_launchers == {"3.14": "/packages/3.14/python3"}


def test_the_requirements_have_each_pythons_versions() -> None:
    deployed = pythons.deployed_python_versions([master({"3.12": {}, "3.14": {}})], "/packages")
    assert sorted(pythons.format_requirements_txt(deployed).splitlines()) == [
        "numpy==2.4.6; python_version == '3.11'",
        "numpy==2.6.0; python_version == '3.12' or python_version == '3.14'",
        "pandas==2.3.3",
    ]


def source(bundle: Path, script: str, extra_version: str, variables: dict[str, str], has_packages: bool = True) -> dict[str, str]:
    """Return the environment of a shell with this test's Python that has sourced a bundle's script twice."""
    engine = jinja2.Environment(loader=jinja2.FileSystemLoader(ROOT / "templates/client"), trim_blocks=True)  # noqa: S701
    engine.filters.update(quote=shlex.quote, to_json=json.dumps, urlsplit=split_url)
    files = [".spark-ha-client", "check-python.py", *(["requirements.txt"] if has_packages else [])]
    for name in files:
        (bundle / name).touch()
    computed = {"files": files, "extra_launchers": {extra_version: f"/packages/{extra_version}/python3"}}
    template = engine.get_template(f"{script}.j2")
    (bundle / script).write_text(template.render(computed=computed, cluster_packages_dir="/packages", cluster_connect_url="sc://lb"))
    environ = {**variables, "PATH": f"{Path(sys.executable).parent}:/usr/bin:/bin"}
    output = subprocess.check_output(["sh", "-euc", f". ./{script}; . ./{script}; env"], cwd=bundle, env=environ, text=True)
    return dict(line.split("=", 1) for line in output.splitlines())


@pytest.mark.parametrize(
    ("extra_version", "has_packages", "variables", "driver", "executors"),
    [
        (OWN, True, {}, "python3", LAUNCHER),
        (OWN, False, {}, "python3", LAUNCHER),
        (OWN, True, {"PYSPARK_DRIVER_PYTHON": "jupyter"}, "jupyter", LAUNCHER),
        (OWN, False, {"PYSPARK_PYTHON": sys.executable}, None, sys.executable),
        ("3.1", True, {"PYSPARK_PYTHON": "/packages/3.1/python3"}, "python3", "/packages/python3"),
        ("3.1", False, {"PYSPARK_PYTHON": "/packages/3.1/python3"}, None, None),
    ],
)
def test_env_sh_selects_the_executors_python(
    tmp_path: Path, extra_version: str, has_packages: bool, variables: dict[str, str], driver: str | None, executors: str | None
) -> None:
    environ = source(tmp_path, "env.sh", extra_version, variables, has_packages)
    assert (environ.get("PYSPARK_DRIVER_PYTHON"), environ.get("PYSPARK_PYTHON")) == (driver, executors)


def test_connect_sh_selects_the_sessions_python_and_removes_an_earlier_selection(tmp_path: Path) -> None:
    environ = source(tmp_path, "connect.sh", OWN, {})
    assert environ["PYSPARK_REMOTE_INIT_CONF_LEN"] == "1"
    assert json.loads(environ["PYSPARK_REMOTE_INIT_CONF_0"]) == {"spark.sql.execution.pyspark.python": LAUNCHER}
    assert "PYSPARK_REMOTE_INIT_CONF_LEN" not in source(tmp_path, "connect.sh", "3.1", environ)
