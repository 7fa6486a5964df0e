"""Only the masters get the file of spark_notification_urls, and Ansible's output has no URL."""

import json
import os
import sys
from pathlib import Path

import pytest
from ansible.parsing.vault import VaultLib, VaultSecret
from playing import run

from sparkd.master.notifications import UrlsFile

URLS = {"data-team": "https://chat.invalid/hidden-hook?a=%20&b=$c", "ops": "http://ops.invalid/hidden-hook"}


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to root")
def test_the_file_follows_the_variable_and_the_masters_directory(tmp_path: Path) -> None:
    host = f"{tmp_path}/{{{{ inventory_hostname }}}}"
    everyone = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{"spark_user": "root", "spark_group": "root", "spark_master_user": "daemon", "spark_state_dir": host},
    }
    paths = {"cluster_secure_secrets_dir": f"{host}/master", "cluster_viewer_token_file": f"{host}/etc/access/token"}
    groups = {"spark_masters": {"hosts": {"m": {}}}, "spark_workers": {"hosts": {"w": {}}}, "all": {"vars": everyone}}
    task = {"ansible.builtin.import_role": {"name": "sparkd", "tasks_from": "secrets", "rolespec_validate": False}}
    (tmp_path / "hosts.json").write_text(json.dumps(groups))
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}]))
    (tmp_path / "password").write_text("opens it\n")
    encrypted = {"__ansible_vault": VaultLib().encrypt(f"{URLS['data-team']}\n", VaultSecret(b"opens it")).decode()}

    def deploy(secure: bool, urls: dict[str, object]) -> list[str]:
        """Run the play, and return the files that contain a URL."""
        (tmp_path / "values.json").write_text(json.dumps({**paths, "cluster_secure": secure, "spark_notification_urls": urls}))
        options = ["-e", f"@{tmp_path}/values.json", "--vault-password-file", f"{tmp_path}/password", "--diff", "-vvv"]
        code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", *options)
        assert code == 0 and "hidden-hook" not in output, output[-3000:]
        files = [path for path in tmp_path.glob("[mw]/**/*") if path.is_file()]
        return [str(path.relative_to(tmp_path)) for path in files if "hidden-hook" in path.read_text()]

    assert deploy(False, {"ops": URLS["ops"]}) == ["m/secrets/notification-urls"]
    assert deploy(True, URLS | {"data-team": encrypted}) == ["m/master/notification-urls"]
    file = tmp_path / "m/master/notification-urls"
    assert (file.owner(), file.group(), file.stat().st_mode & 0o777) == ("root", "daemon", 0o640)
    assert file.with_name("cluster.secret").exists() and UrlsFile(file).load_current_urls() == URLS
    assert deploy(True, {}) == []
