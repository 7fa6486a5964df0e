"""Tests that a nested run of site.yml inherits the drill's command-line options."""

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps.calls import nested_playbook_command


def test_nested_run_inherits_options() -> None:
    options = {
        "extra_vars": ("spark_daemons=apache", '{"drill_shells": []}', "@more.yml"),
        "vault_ids": ["prod@~/.vault"],
        "vault_password_files": None,
        "remote_user": "deploy",
        "private_key_file": None,
        "become_password_file": "~/.become",
        "tags": ["all"],
        "inventory": ("/inventory/shared",),
    }
    assert nested_playbook_command("/venv/ansible-playbook", "/spark-ha/site.yml", "/inventory/shared/moved.yml", options) == [
        "/venv/ansible-playbook",
        "-i",
        "/inventory/shared/moved.yml",
        "/spark-ha/site.yml",
        *("--extra-vars", "spark_daemons=apache", "--extra-vars", '{"drill_shells": []}', "--extra-vars", "@more.yml"),
        *("--vault-id", "prod@~/.vault", "--user", "deploy", "--become-password-file", "~/.become"),
    ]


def test_absent_options_are_not_passed_on() -> None:
    assert nested_playbook_command("ansible-playbook", "site.yml", "moved.yml", {}) == ["ansible-playbook", "-i", "moved.yml", "site.yml"]
