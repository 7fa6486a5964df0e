"""Write a fake deployment's secrets, and run the playbook for client bundles."""

import json
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

from playing import ROOT, run

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates import authority, names, pem

SPARK_SECRET = "b0a5c1d2e3f4a5b6"


def deploy(root: Path) -> None:
    now = datetime.now(UTC)
    web = authority.generate_ca("test", now)
    master = web.issue_certificate("m", [authority.SERVER], names.parse_x509_names(["m"], ""), now, timedelta(days=9))
    files = {"web.pem": web.pem_text, "web-ca.pem": pem.certificates_to_pem(web.certificates), "master-web.pem": master.pem_text}
    for name, text in {**files, "rest.key": "A" * 43, "spark.secret": SPARK_SECRET}.items():
        (root / name).write_text(text)


def play(root: Path, *arguments: str, playbook: Path = ROOT / "playbooks/client.yml", **extra: object) -> tuple[int, str]:
    (root / "ssh").write_text("#!/bin/sh\nexit 255\n")
    (root / "ssh").chmod(0o755)
    hosts = {
        "down": {"ansible_connection": "ssh", "ansible_ssh_executable": f"{root}/ssh"},
        "m": {"ansible_connection": "local", "ansible_python_interpreter": sys.executable},
    }
    (root / "hosts.json").write_text(json.dumps({"spark_masters": {"hosts": hosts}}))
    paths = dict.fromkeys(("cluster_master_secrets_dir", "cluster_ca_dir", "cluster_access_dir", "cluster_tls_dir"), str(root))
    given = {"ansible_become": False, "client_name": "ada", "client_dir": str(root / "bundle"), **paths}
    given |= {"cluster_secure": False, "certificates_validity_days": 730, **extra}
    code, output = run(root / "hosts.json", playbook, "-e", json.dumps(given), "-v", "--diff", *arguments)
    assert SPARK_SECRET not in output and "PRIVATE KEY" not in output
    return code, " ".join(output.split())
