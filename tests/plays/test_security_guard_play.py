"""No playbook acts on an open cluster whose inventory does not set cluster_secure. A directory stands in for the host's files."""

import json

import pytest
from playing import ROOT, run

#: bundle.yml contacts no host, and support.yml only reads. The other playbooks make the check in the full preflight or in the status.
WITHOUT_GUARD = {"bundle.yml", "support.yml", "site.yml", "add_workers.yml", "status.yml"}
GUARDED = [path.name for path in sorted((ROOT / "playbooks").glob("*.yml")) if path.name not in WITHOUT_GUARD]
#: This script runs only the guard's command. It logs any other command, and then fails as ssh does for a dead host.
SSH = """#!/bin/sh
for command; do :; done
case $command in
  *spark-ha.sh*) exec sh -c "$(printf %s "$command" | sed "s|/etc/|{root}/etc/|g")" ;;
esac
echo "$command" >>{root}/commands
exit 255
"""
OPEN_HOST = {"etc/profile.d/spark-ha.sh": "", "etc/systemd/system/spark-master.service": ""}
EXPIRY = "etc/spark-ha/tls/expiry.json"


def play(root, playbook, files, **variables):
    """Run a playbook against one host with these files. Return its output, and whether it sent any command besides the guard's."""
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    (root / "ssh").write_text(SSH.format(root=root))
    (root / "ssh").chmod(0o755)
    variables |= {"ansible_ssh_executable": str(root / "ssh"), "destroy_confirm": "spark", "drill_confirm": "spark"}
    variables |= dict.fromkeys(("monitoring_dir", "spark_connect_balancer_dir", "client_dir"), str(root / "output"))
    groups = {name: {"hosts": {"a": {}}} for name in ("zookeeper", "spark_masters", "spark_workers", "spark_connect")}
    (root / "hosts.json").write_text(json.dumps({"all": {"vars": variables}, **groups}))
    code, output = run(root / "hosts.json", ROOT / "playbooks" / playbook)
    assert code != 0, output
    return " ".join(output.split()), (root / "commands").exists() or (root / "output").exists()


@pytest.mark.parametrize("playbook", [*GUARDED, "drills/leader_kill.yml", "drills/heal.yml", "drills/soak.yml"])
def test_a_playbook_stops_with_both_choices(tmp_path, playbook):
    output, has_acted = play(tmp_path, playbook, OPEN_HOST)
    assert "set cluster_secure: false" in output and "set cluster_secure: true" in output, output
    assert not has_acted


def test_the_apache_daemons_have_only_one_choice(tmp_path):
    output, has_acted = play(tmp_path, "stop.yml", OPEN_HOST, spark_daemons="apache")
    assert "set cluster_secure: false" in output and "cluster_secure: true" not in output, output
    assert not has_acted


def test_tls_for_zookeeper_does_not_make_a_cluster_secure(tmp_path):
    output, _ = play(tmp_path, "stop.yml", OPEN_HOST | {EXPIRY: '{"path": "/etc/spark-ha/access/zookeeper.pem"}'})
    assert "The deployed cluster is open" in output


@pytest.mark.parametrize(
    ("files", "variables"),
    [
        (OPEN_HOST, {"cluster_secure": False}),
        (OPEN_HOST | {EXPIRY: '{"path": "/etc/spark-ha/access/web.pem"}'}, {}),
        ({"etc/profile.d/spark-ha.sh": ""}, {}),
        ({"etc/systemd/system/spark-master.service": ""}, {}),
    ],
    ids=["explicit", "secure", "interrupted-first-deployment", "hand-built"],
)
def test_other_clusters_pass(tmp_path, files, variables):
    output, has_acted = play(tmp_path, "stop.yml", files, **variables)
    assert has_acted and "cluster_secure" not in output, output


@pytest.mark.parametrize("playbook", ["stop.yml", "backup.yml", "status.yml"])
def test_a_weak_secret_does_not_block_a_playbook_that_operates_the_cluster(tmp_path, playbook):
    secure_host = OPEN_HOST | {EXPIRY: '{"path": "/etc/spark-ha/access/web.pem"}'}
    output, has_acted = play(tmp_path, playbook, secure_host, sparkd_zookeeper_secret="hunter2", spark_admin_password="hunter2")
    assert has_acted and "in the inventory" not in output, output
