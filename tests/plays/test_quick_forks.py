"""A user's own playbook in the checkout does not load the project's filters again for each task and host."""

from playing import ROOT, run

PLAYBOOK = """
- hosts: all
  gather_facts: false
  tasks:
    - assert: {that: inventory_hostname | upper in 'AB'}
    - assert: {that: inventory_hostname | length == 1}
"""
COUNTING_FILTER = """
with open(__file__ + ".loads", "a") as file:
    file.write("loaded\\n")


class FilterModule:
    def filters(self):
        return {}
"""


def test_filter_plugins_are_loaded_once_in_a_run(tmp_path, monkeypatch):
    (tmp_path / "hosts").write_text("a\nb\n")
    (tmp_path / "play.yml").write_text(PLAYBOOK)
    (tmp_path / "counting.py").write_text(COUNTING_FILTER)
    monkeypatch.setenv("ANSIBLE_FILTER_PLUGINS", f"{ROOT}/plugins/filter:{tmp_path}")
    code, output = run(tmp_path / "hosts", tmp_path / "play.yml")
    assert code == 0, output
    assert (tmp_path / "counting.py.loads").read_text().splitlines() == ["loaded"]


def test_a_role_that_is_included_later_can_bring_its_own_filter(tmp_path):
    files = {
        "hosts": "a",
        "play.yml": "- {hosts: all, gather_facts: false, tasks: [include_role: {name: own}]}",
        "roles/own/tasks/main.yml": "- assert: {that: 2 | twice == 4}",
        "roles/own/filter_plugins/own.py": "class FilterModule:\n    def filters(self):\n        return {'twice': lambda n: 2 * n}",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    code, output = run(tmp_path / "hosts", tmp_path / "play.yml")
    assert code == 0, output
