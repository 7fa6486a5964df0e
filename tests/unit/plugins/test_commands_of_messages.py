"""Tests that commands in messages can be run as shown: by path in a checkout, and by full name from an installed collection."""

import pytest
from ansible import context
from ansible.module_utils.common.collections import ImmutableDict

from ansible_collections.spark_ha.standalone.plugins.plugin_utils import commands


@pytest.mark.parametrize(
    ("written", "installed"),
    [
        ("start one: ansible-playbook playbooks/start.yml", "start one: ansible-playbook spark_ha.standalone.start"),
        ("ansible-playbook playbooks/drills/heal.yml --check", "ansible-playbook spark_ha.standalone.drills.heal --check"),
        ("a later site.yml would turn it back", "a later spark_ha.standalone.site would turn it back"),
        ("See playbooks/status.yml.", "See spark_ha.standalone.status."),
        ("molecule/shared/tasks/site.yml, website.yml, my/site.yml", "molecule/shared/tasks/site.yml, website.yml, my/site.yml"),
    ],
)
def test_installed_collection_uses_full_playbook_names(written: str, installed: str) -> None:
    assert commands.rewrite_ansible_commands(written, full_names=True, inventory="") == installed
    assert commands.rewrite_ansible_commands(written, full_names=False, inventory="") == written


def test_suggested_commands_use_the_inventory_of_the_run(monkeypatch: pytest.MonkeyPatch, tmp_path) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(context, "CLIARGS", ImmutableDict(inventory=[str(tmp_path / "mine"), "/my hosts.yml"]))
    message = {"fix": ["ansible-playbook playbooks/start.yml; its log: ansible h1 -b -a 'journalctl'"], "healthy": False}
    assert commands.make_commands_runnable(message) == {
        "fix": [
            "ansible-playbook -i mine -i '/my hosts.yml' playbooks/start.yml; "
            "its log: ansible -i mine -i '/my hosts.yml' h1 -b -a 'journalctl'"
        ],
        "healthy": False,
    }
    assert commands.make_commands_runnable("ansible-playbook site.yml", inventory=False) == "ansible-playbook site.yml"


def test_default_inventory_adds_no_option(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(context, "CLIARGS", ImmutableDict(inventory=commands.constants.DEFAULT_HOST_LIST))
    assert commands.make_commands_runnable("ansible-playbook site.yml") == "ansible-playbook site.yml"
