"""connect.yml writes a configuration that HAProxy accepts, and client.yml adds what a Connect client needs."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest
from client_bundles import SPARK_SECRET, deploy, play
from playing import ROOT, run

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import settings


@pytest.mark.parametrize("secure", [False, True])
def test_haproxy_accepts_the_configuration(tmp_path: Path, secure: bool) -> None:
    hosts = {"b": {"ansible_host": "127.0.0.2", "spark_connect_port": "15010"}, "a": {"ansible_host": "127.0.0.1"}}
    given = {"cluster_name": "one", "cluster_secure": secure, "spark_connect_balancer_dir": str(tmp_path)}
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"vars": given}, "spark_connect": {"hosts": hosts}}))
    code, output = run(tmp_path / "hosts.json", ROOT / "playbooks/connect.yml")
    assert code == 0, output
    path = tmp_path / "spark-connect-one.cfg"
    assert path.read_text().endswith("    server b 127.0.0.2:15010\n    server a 127.0.0.1:15002\n")
    haproxy = shutil.which("haproxy") or shutil.which("/usr/sbin/haproxy") or pytest.skip("HAProxy is not installed")
    checked = subprocess.run([haproxy, "-c", "-f", path], capture_output=True, text=True, check=False)
    assert checked.returncode == 0 and "WARNING" not in checked.stderr, checked.stderr


@pytest.mark.gate
def test_only_an_operators_bundle_has_the_token(tmp_path: Path) -> None:
    deploy(tmp_path)
    (tmp_path / "connect.json").write_text(json.dumps({"spark_connect": {"hosts": {"c": {}}}}))
    inventory, bundle, token = ("-i", str(tmp_path / "connect.json")), tmp_path / "bundle", settings.derive_client_token(SPARK_SECRET)
    code, output = play(tmp_path, *inventory, cluster_secure=True, spark_connect_balancer="lb")
    assert code == 0 and token not in output, output
    shell = subprocess.run(["bash", "-c", '. "$0" && env', bundle / "connect.sh"], capture_output=True, text=True, check=True)
    assert {
        "SPARK_REMOTE=sc://lb:15002/;use_ssl=true",
        f"SPARK_CONNECT_AUTHENTICATE_TOKEN={token}",
        f"GRPC_DEFAULT_SSL_ROOTS_FILE_PATH={bundle}/ca.pem",
    } <= set(shell.stdout.splitlines())
    script = 'unset no_grpc_proxy; no_proxy=.corp; . "$0" && printenv no_grpc_proxy'
    assert subprocess.check_output(["sh", "-c", script, bundle / "connect.sh"], text=True, cwd=bundle) == "lb,.corp\n"
    for before, remote in (('. "$0/connect.sh"', ""), ("SPARK_REMOTE=sc://other", "sc://other")):
        script = f'{before} && . "$0/env.sh" && printf %s "$SPARK_REMOTE"'
        assert subprocess.check_output(["bash", "-c", script, bundle], text=True) == remote

    assert play(tmp_path, *inventory, cluster_secure=True, client_role="viewer")[0] == 0
    assert not list(bundle.glob("connect*"))
