"""Drill commands run on hosts whose Python or kernel has no memfd_create."""

import os

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host import commands


def test_output_is_captured_without_memfd_create(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(os, "memfd_create", raising=False)
    assert commands.run("echo", "output") == "output\n"
