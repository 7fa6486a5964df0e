"""Every module and filter has documentation that ansible-doc can parse."""

import ast
import importlib
import inspect
from pathlib import Path
from typing import Any

import pytest
import yaml
from support.project import ROOT

PLUGINS = ROOT / "plugins"
MODULES = sorted((PLUGINS / "modules").glob("*.py"))


def texts(path: Path) -> dict[str, str]:
    """Return the module's top-level string constants, such as DOCUMENTATION, by name."""
    found = {}
    for node in ast.parse(path.read_text()).body:
        if isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name) and isinstance(node.value, ast.Constant):
            found[node.targets[0].id] = str(node.value.value)
    return found


@pytest.mark.parametrize("path", MODULES, ids=lambda path: path.stem)
def test_documentation_is_yaml_and_names_the_module(path: Path) -> None:
    found = texts(path)
    documentation: dict[str, Any] = yaml.safe_load(found["DOCUMENTATION"])
    assert documentation["module"] == path.stem
    assert documentation["short_description"]
    for name in ("EXAMPLES", "RETURN"):
        yaml.safe_load(found.get(name, ""))


def test_modules_are_found() -> None:
    assert MODULES


def test_every_filter_is_documented_with_its_parameters() -> None:
    filters = {}
    for path in (PLUGINS / "filter").glob("*.py"):
        filters |= importlib.import_module(f"ansible_collections.spark_ha.standalone.plugins.filter.{path.stem}").FilterModule().filters()
    assert filters and set(filters) == {path.stem for path in (PLUGINS / "filter").glob("*.yml")}
    for name, function in filters.items():
        documentation = yaml.safe_load((PLUGINS / "filter" / f"{name}.yml").read_text())["DOCUMENTATION"]
        parameters = [found.name for found in inspect.signature(function).parameters.values() if found.kind != found.VAR_KEYWORD]
        assert (documentation["name"], list(documentation["options"])) == (name, ["_input", *parameters[1:]])
