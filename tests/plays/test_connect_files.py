"""The action connect_server writes a server's files into a directory of this machine."""

import getpass
import grp
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from playing import run
from support.certificates import Authority
from support.inventories import SMALL_CLUSTER

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import settings

SECRET = "b0a5c1d2e3f4a5b6"


def install(root: Path, secure: bool, **more: object) -> tuple[int, str]:
    group = grp.getgrgid(os.getgid()).gr_name
    files = {
        "unit_file": "spark-connect.service",
        "proxy_unit_file": "spark-connect-tls.service",
        "watchdog": "probe.py",
        "jar": "cleaner.jar",
    }
    given = {
        **SMALL_CLUSTER,
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False, "java_home": "/java"},
        **{"spark_user": getpass.getuser(), "spark_group": group, "spark_submit_group": group, "cluster_secure": secure},
        **dict.fromkeys(("spark_home", "spark_conf_dir", "spark_state_dir", "cluster_tls_dir"), str(root)),
        **{f"_spark_connect_{name}": str(root / file) for name, file in files.items()},
        "__sparkd_secrets": {"spark": SECRET},
        **more,
    }
    (root / "hosts.json").write_text(json.dumps({"spark_connect": {"hosts": {"c": {}}}}))
    (root / "play.json").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "roles": ["spark_connect"]}]))
    return run(root / "hosts.json", root / "play.json", "-e", json.dumps(given), "--tags", "spark_connect_configure", "--diff", "-v")


@pytest.mark.skipif(os.getuid() != 0 or not Path("/usr/sbin/haproxy").exists(), reason="needs root and HAProxy")
def test_only_a_secure_server_has_a_token_and_a_tls_proxy(tmp_path: Path) -> None:
    code, output = install(tmp_path, secure=True)
    assert code != 0 and "has no Connect server" in " ".join(output.split()), output

    (tmp_path / "jars").mkdir()
    (tmp_path / "jars/spark-connect_2.13-4.3.0.jar").touch()
    Authority(tmp_path).issue("host-web")
    code, output = install(tmp_path, secure=True)
    token = settings.derive_client_token(SECRET)
    assert code == 0 and token not in output, output
    (holder,) = [path for path in tmp_path.iterdir() if path.is_file() and token.encode() in path.read_bytes()]
    assert holder.name == "connect.env" and not holder.stat().st_mode & 0o007
    subprocess.run(["/usr/sbin/haproxy", "-c", "-f", tmp_path / "connect-tls.cfg"], check=True)
    analyze = shutil.which("systemd-analyze") or pytest.skip("systemd-analyze is not installed")
    verified = subprocess.run([analyze, "verify", *tmp_path.glob("*.service")], capture_output=True, text=True, check=False)
    assert verified.returncode == 0 and "spark-connect" not in verified.stderr, verified.stderr

    assert "redaction" not in (tmp_path / "connect.conf").read_text()

    own = {"spark_connect_properties": {"spark.redaction.regex": "own"}, "spark_defaults": {"spark.a": 1}}
    code, output = install(tmp_path, secure=False, **own)
    assert code == 0, output
    assert re.search(r"^spark.redaction.regex \(\?i:secret\|.*\|own$", (tmp_path / "connect.conf").read_text(), re.MULTILINE)
    assert sorted(path.name for path in tmp_path.glob("*connect*")) == ["connect", "connect.conf", "spark-connect.service"]
