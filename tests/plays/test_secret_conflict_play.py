"""Runs preflight and the following play of site.yml on masters with different secrets. Each host is a directory."""

import json
import os
import re
import sys
from datetime import UTC, datetime

import pytest
import yaml
from playing import ROOT, run
from preflight_stubs import STUB, VERDICT
from support.inventories import SMALL_CLUSTER
from support.preflight_samples import sample_facts
from unreachable import failing_ssh

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unit_paths import CURRENT_DEFAULTS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates import authority

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="root must own the secrets")

MASTERS = ("a", "b")


def master_variables(host):
    security = {"services": ["master"], "secure": True, "master_secrets": host}
    system = {"root": True, "systemd": True, "python": [3, 11, 2], "memory_mb": 8192, "cores": 4, "machine": "x86_64"}
    layout = {"has_spark": True, "defaults_record": CURRENT_DEFAULTS}
    facts = sample_facts(**system, sparkd_python="3.11", layout=layout, security=security)
    return {"ansible_connection": "local", "sample": facts}


def play(root, *arguments):
    """Run the plays while a third master is unreachable. Return the output."""
    (root / "action_plugins").mkdir(exist_ok=True)
    (root / "action_plugins/preflight_host.py").write_text(STUB)
    (root / "action_plugins/preflight_verdict.py").write_text(VERDICT)
    masters = {"off": {"ansible_ssh_executable": failing_ssh(root)}} | {host: master_variables(host) for host in MASTERS}
    variables = {**SMALL_CLUSTER, "ansible_python_interpreter": sys.executable, "ansible_become": False, "cluster_secure": True}
    groups = {name: {"hosts": masters} for name in ("spark_masters", "spark_workers", "zookeeper")}
    (root / "hosts.json").write_text(json.dumps({"all": {"vars": variables}, **groups}))

    site = yaml.safe_load((ROOT / "site.yml").read_text())
    preflight = [entry["name"] for entry in site].index("Lock the cluster and validate the hosts")
    # `item` is the host to which a task is delegated.
    paths = {f"cluster_{name}_dir": f"{root}/{{{{ item | default('') }}}}" for name in ("secure_secrets", "ca", "access")}
    paths["spark_state_dir"] = f"{root}/state"
    compare = site[preflight + 1] | {"tasks": [task | {"vars": paths} for task in site[preflight + 1]["tasks"]]}
    change = {"hosts": "all", "gather_facts": False, "tasks": [{"ansible.builtin.debug": {"msg": "the first change"}}]}
    (root / "play.yml").write_text(json.dumps([site[0], site[preflight], compare, change]))
    _, output = run(root / "hosts.json", root / "play.yml", "--limit", "!off", "-e", "lock_enabled=false", *arguments)
    return " ".join(output.split())


@pytest.fixture
def hosts(tmp_path):
    ca = authority.generate_ca("current", datetime.now(UTC)).pem_text
    files = {"cluster.secret": "c" * 44, "rest.key": "r" * 44, "zookeeper.secret": "z" * 44, "spark.secret": "s" * 44}
    files |= {"web.pem": ca, "zookeeper.pem": ca}
    for host in MASTERS:
        (tmp_path / host).mkdir()
        for name, text in files.items():
            (tmp_path / host / name).write_text(text)
    return tmp_path


@pytest.mark.gate
def test_different_keys_stop_the_run_until_the_remedy_is_applied(hosts):
    (hosts / "a/rest.key").write_text("o" * 44)
    output = play(hosts)
    assert "The signing key differs between (a) and (b)" in output and "the first change" not in output, output

    output = play(hosts, "-e", "sparkd_rotate=rest")
    assert "the first change" in output and "failed: [" not in output and "changed: [" not in output, output
    assert set(re.findall(r"unreachable \(ignored\): \[(.*?)\]", output)) == {"off"}
    assert "--limit excludes off. An excluded host needs another run" in output
    assert "Compare the hosts' secrets" in output


@pytest.mark.gate
def test_different_cas_stop_the_run(hosts):
    (hosts / "a/web.pem").write_text(authority.generate_ca("other", datetime.now(UTC)).pem_text)
    output = play(hosts)
    assert "The web CA on a differs from the CA on b" in output and "the first change" not in output, output
