"""The generated files are up to date, and mistakes in the declaration of a variable are reported."""

import contextlib
import re
from pathlib import Path

import pytest
import yaml
from support import project

from sparkd import cli

script = project.script("generate")


def _roles(root: Path, option: str, tasks: str = "x: '{{ thing_a }}'") -> list[object]:
    specs = f"argument_specs:\n main:\n  options:\n   thing_a:\n    {option}"
    for name, text in {"meta/argument_specs.yml": specs, "tasks/main.yml": tasks}.items():
        path = root / "roles/thing" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return script.read_roles(root)


@pytest.mark.extra
@pytest.mark.filterwarnings("ignore:invalid escape sequence")  # A template contains a regular expression.
def test_the_check_passes_and_the_defaults_parse_as_declared() -> None:
    assert script.main(["--check"]) == 0
    for role in script.read_roles():
        assert (yaml.safe_load(script.render_role_defaults_file(role)) or {}) == role.defaults


@pytest.mark.parametrize(
    ("option", "tasks", "complaint"),
    [
        ("description: A.", "thing_a: 3\nx: '{{ thing_ab }}'", "never used"),
        ("description: A", "x: '{{ thing_a }}'", "full stop"),
        ("description: A. Passed to sparkd as spark.sparkd.typo.", "x: '{{ thing_a }}'", "spark.sparkd.typo"),
        ("description: A.\n    default: '{{ b }}'", "x: '{{ thing_a }}'", "!unsafe"),
    ],
)
def test_each_mistake_is_reported(tmp_path: Path, option: str, tasks: str, complaint: str) -> None:
    (found,) = script.variable_declaration_problems(_roles(tmp_path, option, tasks), tmp_path)
    assert complaint in found


def test_computed_defaults_are_shown(tmp_path: Path) -> None:
    roles = _roles(tmp_path, "description: Either a | b.\n    default: !unsafe '{{ thing_b | default(1) }}'")
    assert not list(script.variable_declaration_problems(roles, tmp_path))
    assert "| `thing_a` | str | `{{ thing_b \\| default(1) }}` |  | Either a \\| b. |" in script._render_variables_table(roles[0])
    assert "### `thing_a`\n\nEither a | b.\n\nType: str · Default: `{{ thing_b | default(1) }}`\n" in script.variables_page(roles)


def test_a_description_links_to_variables_outside_code_spans(tmp_path: Path) -> None:
    roles = _roles(tmp_path, "description: Set thing_a with `-e thing_a=1`, not thing_ab.")
    assert "Set [`thing_a`](#thing_a) with `-e thing_a=1`, not thing_ab." in script.variables_page(roles)


@pytest.mark.parametrize("command", cli.COMMANDS)
def test_the_command_reference_has_every_option(command: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "1000")  # argparse would wrap lines at the hyphens of an option.
    with contextlib.suppress(SystemExit):
        cli.run([command, "--help"])
    option = re.compile(r"--[a-z][\w-]*")
    printed = set(option.findall(capsys.readouterr().out)) - {"--help"}
    page = (project.ROOT / "docs/reference/commands.md").read_text()
    section = page.partition(f"### sparkd {command}\n")[2].partition("\n##")[0]
    assert section
    assert printed <= set(option.findall(section))


def test_the_command_reference_does_not_depend_on_the_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    expected = script.render_command_reference()
    for name, value in {"COLUMNS": "30", "FORCE_COLOR": "1", "HOME": "/other", "SPARK_HOME": "/other", "SPARKD_TOKEN_FILE": "/t"}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr("os.cpu_count", lambda: 123)
    assert script.render_command_reference() == expected
