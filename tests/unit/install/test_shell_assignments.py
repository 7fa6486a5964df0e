"""Units and preflight read spark_environment_lines as Bash does."""

import subprocess

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import unit_paths
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import shell_assignments
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import spark_config
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import effective, model, owned

NAME = "SPARK_LOCAL_DIRS"


def inventory(line: str) -> model.Inventory:
    variables = {"h": {"spark_environment_lines": [line]}}
    return model.Inventory({"spark_workers": ["h"]}, variables, variables, {}, {})


@pytest.mark.parametrize(
    "line",
    [
        "X=/d; export X",
        "export TZ=UTC X=/d",
        "A=$HOME; export A && export X='/d e;f' # Costs $5, and X=/other.",
        "export A+=1 \\\n  X=/d#e",
        '# It\'s a block.\nA="1 X=/other"\nexport X=/d\\ e',
    ],
)
def test_all_readers_agree_with_bash(line: str) -> None:
    line = line.replace("X", NAME)
    expected = subprocess.check_output(["bash", "-c", f'{line}\nprintf %s "${NAME}"'], text=True)
    assert effective._effective_environment(inventory(line), "h")[NAME].value == expected
    assert [entry.value for entry in owned.environment_settings(inventory(line), "h") if entry.name == NAME] == [expected]
    assert unit_paths.unit_sandbox_settings({"spark_environment_lines": [line]}, "shuffle")["mounts"] == [expected]


@pytest.mark.parametrize("line", ["[ -d /d ] && X=/d", "echo X=/d", "# X=/d", "X=$D/s", "X+=/d", 'X=/d"e', "X=/d\\", "A=$(env X=/d f)"])
def test_an_uncertain_value_is_not_a_literal(line: str) -> None:
    assert not any(value for _, value in shell_assignments.find_leading_assignments(line))


@pytest.mark.parametrize("before", ["", "TZ=UTC "])
def test_a_conflict_later_in_a_line_is_only_a_warning(before: str) -> None:
    (problem,) = owned.check_conflicting_settings(inventory(f"export {before}SPARK_WORKER_INSTANCES=2"))
    assert problem.warning == bool(before)


@pytest.mark.parametrize(("line", "follows"), [("# export PYSPARK_PYTHON=/p", True), ("[ -x /p ] && export PYSPARK_PYTHON=/p", False)])
def test_a_commented_out_python_does_not_override_the_virtual_environment(line: str, follows: bool) -> None:
    variables = {"spark_environment": {}, "spark_environment_lines": [line], "spark_python": "/python", "cluster_python": "/python"}
    assert spark_config.uses_active_virtualenv(variables) == follows
