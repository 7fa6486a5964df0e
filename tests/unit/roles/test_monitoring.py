"""Tests of the alerting rules in examples/monitoring and of the Prometheus scrape targets."""

import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.filter.scrape_targets import scrape_targets

RULES = [
    pytest.param(rule, id=f"{path.stem}-{rule['alert']}")
    for path in sorted((ROOT / "examples/monitoring/rules").glob("*.yml"))
    for group in yaml.safe_load(path.read_text())["groups"]
    for rule in group["rules"]
]


@pytest.mark.parametrize("rule", RULES)
def test_alert_has_a_meaning_and_a_valid_command(rule: dict[str, Any]) -> None:
    assert rule["labels"]["severity"] in ("critical", "warning")
    assert set(rule["annotations"]) == {"summary", "meaning", "command"}
    program, first, *_ = rule["annotations"]["command"].split()
    if program == "ansible-playbook":
        assert (ROOT / first).is_file()
    elif program == "sparkd":
        subprocess.run([Path(sys.executable).parent / "sparkd", first, "--help"], check=True, capture_output=True)
    else:
        assert program == "ansible"


def test_target_is_scraped_by_address_and_labeled_by_name() -> None:
    peers = [{"host": "a", "ip": "10.0.0.1"}, {"host": "b", "ip": ""}]
    assert scrape_targets(["a", "b"], ["a.example:8080", "b.example:8090"], peers, "/metrics", {"cluster": "c"}) == [
        {
            "targets": ["10.0.0.1:8080"],
            "labels": {"cluster": "c", "host": "a", "instance": "a.example:8080", "__metrics_path__": "/metrics"},
        },
        {
            "targets": ["b.example:8090"],
            "labels": {"cluster": "c", "host": "b", "instance": "b.example:8090", "__metrics_path__": "/metrics"},
        },
    ]


def test_readme_lists_every_rule_file() -> None:
    named = re.findall(r"rules/\w+\.yml", (ROOT / "examples/monitoring/README.md").read_text())
    assert set(named) == {f"rules/{path.name}" for path in (ROOT / "examples/monitoring/rules").iterdir()}
