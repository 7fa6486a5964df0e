"""Roles choose hosts in inventory order."""

import re

from support.project import ROOT


def test_no_element_is_taken_from_an_unordered_filter() -> None:
    """Ansible's set filters return their elements in an order that changes from run to run."""
    unordered = re.compile(
        r"\| (intersect|difference|union|symmetric_difference)\((?:(?!}}|\| sort|\| length)[^\n])*(\| (first|last)\b|\[0\])"
    )
    assert unordered.search("a | intersect(b) | first")
    files = [file for directory in ("roles", "playbooks") for file in (ROOT / directory).rglob("*.yml")]
    assert [str(file.relative_to(ROOT)) for file in files if unordered.search(file.read_text())] == []
