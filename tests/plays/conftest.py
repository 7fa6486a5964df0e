"""Shared setup for the playbook tests."""

import os
from pathlib import Path

import pytest

# Every Python process that a play starts on this machine loads compiled/sitecustomize.py.
os.environ["PYTHONPATH"] = str(Path(__file__).with_name("compiled"))


@pytest.fixture(scope="session", autouse=True)
def shared_modules(tmp_path_factory):
    """Create the directory of plugins/shared_modules.py."""
    os.environ["TEST_MODULE_CACHE"] = str(tmp_path_factory.mktemp("modules"))


@pytest.fixture(autouse=True)
def private_lock(monkeypatch, tmp_path_factory):
    """Keep the cluster lock of stand-in hosts out of this machine's /var/lib."""
    monkeypatch.setenv("ANSIBLE_VARS_PLUGINS", str(Path(__file__).with_name("plugins")))
    monkeypatch.setenv("TEST_LOCK_FILE", str(tmp_path_factory.mktemp("lock") / "lock"))
