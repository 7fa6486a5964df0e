"""Tests that Molecule runs every playbook in the command table of docs/operations.md with each daemon implementation."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from support.project import ROOT

CONFIG = yaml.safe_load((ROOT / ".config/molecule/config.yml").read_text())
KINDS = ("sparkd", "apache")


def documented_playbooks() -> list[str]:
    """Return the playbooks that the command table lists."""
    table = (ROOT / "docs/operations.md").read_text().partition("| command (`ansible-playbook ...`)")[2].partition("\n\n")[0]
    return re.findall(r"(?<![\w/])[\w/]+\.yml", table)


def texts(value: Any) -> Iterator[str]:
    """Yield every string in a parsed YAML value, recursively."""
    for below in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from texts(below)
    if isinstance(value, str):
        yield value


def run(file: Path, found: set[Path]) -> set[Path]:
    """Add to `found` the YAML files that `file` refers to, recursively. Paths are relative to the file or to the project root."""
    for text in texts(yaml.safe_load(file.read_text())):
        for name in re.findall(r"[\w.][\w./-]*\.yml", text):
            for path in ((file.parent / name).resolve(), ROOT / name):
                if path.is_file() and path not in found:
                    found.add(path)
                    run(path, found)
    return found


def runs(kind: str) -> set[Path]:
    """Return the files that the Molecule scenarios run with one daemon implementation."""
    found = {(ROOT / "molecule/default" / name).resolve() for name in CONFIG["ansible"]["playbooks"].values()}
    for file in list(found):
        run(file, found)
    for scenario in (ROOT / "molecule").glob("*/molecule.yml"):
        other = scenario.parent / "apache.yml"  # A sparkd scenario runs this file after it has migrated to Apache's daemons.
        if yaml.safe_load((scenario.parent / "inventory/hosts.yml").read_text())["all"]["vars"]["spark_daemons"] == kind:
            found.add(other)
            run(scenario, found)
        elif other.exists():
            run(other, found)
    return found


def test_command_table_is_parsed() -> None:
    assert {"site.yml", "playbooks/status.yml", "playbooks/drills/heal.yml"} < set(documented_playbooks())


@pytest.mark.parametrize("kind", KINDS)
def test_molecule_runs_every_documented_playbook(kind: str) -> None:
    run_here = runs(kind)
    assert [name for name in documented_playbooks() if ROOT / name not in run_here] == []


@pytest.mark.parametrize("scenario", sorted((ROOT / "molecule").glob("*/molecule.yml")), ids=lambda file: file.parent.name)
def test_scenario_with_side_effects_names_a_default_side_effect_playbook(scenario: Path) -> None:
    """Molecule skips all side_effect steps without failing if the scenario has no default side_effect playbook."""
    content = yaml.safe_load(scenario.read_text())
    steps = content.get("scenario", {}).get("test_sequence", [])
    assert not any(step.startswith("side_effect") for step in steps) or "side_effect" in content.get("ansible", {}).get("playbooks", {})
