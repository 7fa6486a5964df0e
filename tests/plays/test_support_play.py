"""support.yml with a stopped host on this machine, an empty host, a host without Python and an unreachable host."""

import json
import os
import sys
import tarfile
from pathlib import Path

import pytest
from ansible.parsing.vault import VaultLib, VaultSecret
from playing import ROOT, run
from unreachable import failing_ssh

FILES = {
    "a/secrets/cluster.secret": "hidden-cluster\n",
    "a/conf/spark-defaults.conf": "spark.executor.cores 3\nspark.db.password hidden-key\nspark.plain hidden-outdated\n",
    "a/conf/without-secrets/spark-defaults.conf": "spark.executor.cores 3\n",
    "a/conf/spark-env-secrets.sh": "export AWS_SECRET_ACCESS_KEY='hidden-script'\n",
    "a/conf/core-site.xml": "<property><name>fs.s3a.secret.key</name><value>hidden-xml</value></property>",
    "b/log/spark-worker.log": "oldest\n"
    + "filler\n" * 50_000
    + "saw hidden-cluster hidden-key hidden-script hidden-xml hidden-vault end\n",
    "b/log/spark-connect.log": "job output\n",
    "private": "hidden-target\n",
    "heartbeat/url": "https://monitor.invalid/hidden-ping\n",
    "a/log/spark-master.log": "saw https://monitor.invalid/hidden-ping\n",
    "password": "opens it\n",
    "bin/systemctl": "#!/bin/sh\necho LoadState=loaded\n",
    "bin/journalctl": '#!/bin/sh\ncase "$*" in *_SYSTEMD_UNIT=spark-connect.service*) echo job output;; *) echo token=hidden-new;; esac\n',
}


@pytest.mark.gate
def test_the_archive_has_the_reachable_hosts_without_secrets_or_job_output(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755 if name.startswith("bin/") else 0o600)
    (tmp_path / "b/log/spark-master.log").symlink_to(tmp_path / "private")
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:{os.environ['PATH']}")
    own = f"{tmp_path}/{{{{ inventory_hostname }}}}"
    everyone = {
        "ansible_connection": "local",
        "ansible_become": False,
        "ansible_python_interpreter": sys.executable,
        "cluster_address": "127.0.0.1",
        "spark_recovery_mode": "NONE",
        "spark_conf_dir": f"{own}/conf",
        "spark_log_dir": f"{own}/log",
        "sparkd_secrets_dir": f"{own}/secrets",
        "spark_defaults": {"spark.plain": "{{ vaulted }}"},
        "vaulted": {"__ansible_vault": VaultLib().encrypt("hidden-vault", VaultSecret(b"opens it")).decode()},
    }
    down = {"ansible_connection": "ssh", "ansible_ssh_executable": failing_ssh(tmp_path)}
    clients = {"a": {}, "b": {}, "empty": {}, "bare": {"ansible_python_interpreter": f"{tmp_path}/none"}}
    inventory = {"all": {"vars": everyone}, "spark_masters": {"hosts": {"down": down}}, "spark_clients": {"hosts": clients}}
    (tmp_path / "hosts.json").write_text(json.dumps(inventory))
    target = tmp_path / "support.tar.gz"
    variables = f"support_file={target} cluster_heartbeat_url_file={tmp_path}/heartbeat/url"
    arguments = (tmp_path / "hosts.json", ROOT / "playbooks/support.yml", "-e", variables)
    code, output = run(*arguments, "--limit", "down")
    assert code == 2 and "--ask-vault-pass" in output and not target.exists(), output
    code, output = run(*arguments, "--vault-password-file", str(tmp_path / "password"), "-v")
    assert code == 0 and "hidden-" not in output, output
    assert target.stat().st_mode & 0o777 == 0o600
    with tarfile.open(target) as archive:
        files = {entry.name.removeprefix("support/"): archive.extractfile(entry).read().decode() for entry in archive}
    assert [name for name, text in files.items() if "hidden-" in text or "job output" in text] == []
    assert files["hosts/a/conf/spark-defaults.conf"] == "spark.executor.cores 3\nspark.db.password ***\nspark.plain ***\n"
    log = files["hosts/b/logs/spark-worker.log"]
    assert log.startswith("filler\n") and log.endswith("saw *** *** *** *** *** end\n")
    assert files["hosts/b/journal/spark-master.service.log"] == "token=***\n"
    assert "hosts/b/journal/spark-backup.service.log" in files
    assert "hosts/empty/versions.txt" in files and json.loads(files["status.json"])["healthy"] is False
    assert files["missing-hosts.txt"].startswith("down: ") and "bare: it has no Python" in files["missing-hosts.txt"]
