"""The generated files are up to date, and mistakes in the declaration of a variable are reported."""

from __future__ import annotations

from pathlib import Path

import project
import pytest
import yaml

script = project.script("generate")


def _roles(root: Path, option: str, tasks: str = "x: '{{ thing_a }}'") -> list[object]:
    specs = f"argument_specs:\n main:\n  options:\n   thing_a:\n    {option}"
    for name, text in {"meta/argument_specs.yml": specs, "tasks/main.yml": tasks}.items():
        path = root / "roles/thing" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return script.read_roles(root)


@pytest.mark.filterwarnings("ignore:invalid escape sequence")  # A template contains a regular expression.
def test_the_check_passes_and_the_defaults_parse_as_declared() -> None:
    assert script.main(["--check"]) == 0
    assert all((yaml.safe_load(script.defaults_file(role)) or {}) == role.defaults for role in script.read_roles())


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
    (found,) = script.problems(_roles(tmp_path, option, tasks), tmp_path)
    assert complaint in found


def test_computed_defaults_are_shown(tmp_path: Path) -> None:
    roles = _roles(tmp_path, "description: Either a | b.\n    default: !unsafe '{{ thing_b | default(1) }}'")
    assert not list(script.problems(roles, tmp_path))
    assert "| `thing_a` | str | `{{ thing_b \\| default(1) }}` |  | Either a \\| b. |" in script.variables_page(roles)
