"""The playbooks that copy credentials to the controller skip a first master that missed a rotation."""

import json
import sys
import time
from pathlib import Path

import pytest
from client_bundles import deploy
from playing import ROOT, run

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.access.secret_history import fingerprint
from sparkd.config.values import parse_token_key
from sparkd.coordination import backup
from sparkd.http.security.auth import verify_token

OLD_KEY, NEW_KEY = "o" * 44, "n" * 44


def play(root: Path, playbook: str) -> None:
    """Run a playbook on a secure cluster whose second master has replaced the first master's key."""
    deploy(root)
    (root / "expiry.json").write_text(json.dumps({"certificates": [{"path": f"{root}/web.pem", "not_after": 2**32, "renew_after": 2**31}]}))
    for host, keys in (("stale", [OLD_KEY]), ("current", [OLD_KEY, NEW_KEY])):
        history = {"rest": {fingerprint("rest", key): version for version, key in enumerate(keys)}}
        files = {"rest.key": keys[-1], "cluster.secret": "cluster-1", "spark.secret": "spark-1", "history.json": json.dumps(history)}
        (root / host).mkdir()
        for name, text in files.items():
            (root / host / name).write_text(text)
    (root / "records").write_bytes(backup.encode(backup.Backup("a" * 32, 1, 1, False, "ZOOKEEPER", {})))
    (root / "export").write_text(f"#!/bin/sh\ncat {root}/records\n")
    (root / "export").chmod(0o755)
    (root / "sparkd").mkdir()
    (root / "hosts.json").write_text(json.dumps({"spark_masters": {"hosts": {"stale": {}, "current": {}}}}))
    variables = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{"cluster_secure": True, "spark_recovery_mode": "ZOOKEEPER", "cluster_sparkd": f"{root}/export"},
        **{f"cluster_{name}_dir": str(root) for name in ("ca", "access", "tls", "master_state")},
        **dict.fromkeys(("client_dir", "monitoring_dir", "backup_file"), f"{root}/out"),
        "cluster_master_secrets_dir": f"{root}/{{{{ inventory_hostname }}}}",
        "client_name": "ada",
    }
    code, output = run(root / "hosts.json", ROOT / "playbooks" / playbook, "-e", json.dumps(variables), "-v")
    assert code == 0 and NEW_KEY not in output, output[-2000:]


@pytest.mark.gate
@pytest.mark.parametrize(("playbook", "token"), [("client.yml", "token"), ("monitoring.yml", "secure-spark/token")])
def test_the_new_key_signs_the_token(tmp_path: Path, playbook: str, token: str) -> None:
    play(tmp_path, playbook)
    verify_token((tmp_path / "out" / token).read_text().strip(), parse_token_key(NEW_KEY), time.time())


def test_a_backup_has_the_new_key(tmp_path: Path) -> None:
    play(tmp_path, "backup.yml")
    assert json.loads((tmp_path / "out").read_text())["sparkd_rest_key"] == NEW_KEY
