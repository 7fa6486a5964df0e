"""Switches and numbers mean what was typed: as YAML, as text from `-e key=false`, from an inventory in INI format."""

from pathlib import Path

import pytest
from ansible.errors import AnsibleFilterError
from support import project

from ansible_collections.spark_ha.standalone.plugins.filter import options as options_filter

script = project.script("generate")


@pytest.mark.parametrize(
    ("template", "found"),
    [
        ("{{ 'all data' if go else '' }}", {"go"}),
        ("{{ go }}", {"go"}),
        ("{% if go and other %}x{% endif %}", {"go"}),
        ("{{ go | bool }}", {"go"}),
        ("{{ amount + 1 }}", {"amount"}),
        ("{{ amount | int }}", {"amount"}),
        ("{{ 1 if amount else 2 }}", {"amount"}),
        ("{{ amount }}", {"amount"}),
        ("{{ amount ~ 's' }}", {"amount"}),
        ("{{ cluster_option.go and cluster_option.amount > 1 }}", set()),
        ("{{ {'go': 1, 'x': 'amount'} }}", set()),
    ],
)
def test_what_goes_past_it_is_found(template: str, found: set[str]) -> None:
    assert script.variables_read_without_conversion(template, {"go", "amount"}) == found


@pytest.mark.parametrize("place", ["roles/thing/tasks/main.yml", "playbooks/go.yml", "site.yml"])
def test_a_condition_that_goes_past_it_is_found(tmp_path: Path, place: str) -> None:
    files = {
        "roles/thing/meta/argument_specs.yml": "argument_specs: {main: {options: {go: {type: bool}}}}",
        "site.yml": "[]",
        place: "[{when: not go}]",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert script.type_conversion_problems(tmp_path) == [f"{place}: go is read without type conversion; use cluster_option.go"]


@pytest.mark.parametrize(
    ("value", "kind", "typed"),
    [
        (False, "bool", False),
        ("false", "bool", False),
        ("False", "bool", False),
        ("no", "bool", False),
        ("0", "bool", False),
        ("yes", "bool", True),
        ("y", "bool", True),
        (" true ", "bool", True),
        ("15", "int", 15),
        (15.0, "int", 15),
        ("15.0", "int", 15),
        ("1e3", "int", 1000),
        (1.0, "bool", True),
        ("2.5", "float", 2.5),
    ],
)
def test_a_value_as_its_type_says(value: object, kind: str, typed: object) -> None:
    found = options_filter.convert_to_declared_type(value, kind, "destroy_data")
    assert (found, type(found)) == (typed, type(typed))


@pytest.mark.parametrize(
    ("value", "kind"),
    [
        ("flase", "bool"),
        ("", "bool"),
        (None, "int"),
        ("1e999999999", "int"),
        ("1.5", "int"),
        (True, "int"),
        ("nan", "float"),
        ([1], "float"),
    ],
)
def test_a_slip_is_refused_by_name(value: object, kind: str) -> None:
    with pytest.raises(AnsibleFilterError, match=r"^destroy_data: .* is not .*\. Set destroy_data to "):
        options_filter.convert_to_declared_type(value, kind, "destroy_data")
