"""Every playbook rejects an unsupported ansible-core or Python."""

import tomllib

import pytest
import yaml
from ansible.errors import AnsibleLookupError
from packaging.specifiers import SpecifierSet
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.lookup.required_hosts import LookupModule
from ansible_collections.spark_ha.standalone.plugins.plugin_utils import ansible_version


@pytest.mark.parametrize("version", ["2.9.27", "2.16.20", "2.21.4", "2.23.0b1"])
def test_the_error_has_the_versions_and_the_install_command(version, monkeypatch):
    monkeypatch.setattr("ansible.release.__version__", version)
    with pytest.raises(AnsibleLookupError, match=f"2.22 and Python 3.15 or newer, but this is ansible-core {version}") as error:
        LookupModule().run([])
    assert "pip install 'ansible-core>=2.22,<2.23'" in str(error.value)


def test_the_check_accepts_the_versions_that_the_collection_declares():
    declared = SpecifierSet(yaml.safe_load((ROOT / "meta/runtime.yml").read_text())["requires_ansible"])
    for minor in range(40):
        version = f"2.{minor}.1"
        assert (ansible_version.unsupported_version_error(version, "3.15.0", "requirements.txt") == "") == (version in declared)


def test_the_check_accepts_the_pythons_that_the_project_declares():
    declared = SpecifierSet(tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["requires-python"])
    for minor in range(40):
        version = f"3.{minor}.1"
        assert (ansible_version.unsupported_version_error("2.22.0", version, "requirements.txt") == "") == (version in declared)


def first_play(path):
    play = yaml.safe_load(path.read_text())[0]
    return first_play(path.parent / play["import_playbook"]) if "import_playbook" in play else play


def test_every_playbook_starts_with_the_check():
    for path in (*ROOT.glob("playbooks/*.yml"), *ROOT.glob("playbooks/*/*.yml")):
        assert "required_hosts" in first_play(path)["hosts"], path
