"""Follow "New defaults" in the changelog for an open cluster that release 0.7.0 deployed without cluster_defaults.

That release is too old for a rolling upgrade, so its daemons are stopped. The tests run in order, and replace the scenario's cluster.
"""

import re
import shutil
from typing import NamedTuple

import pytest
import yaml
from labs import PROGRAMS, ROOT, run
from release_checkouts import RELEASE_0_7_COMMIT, check_out_release

from sparkd.client import rest

from .workload import PROJECT, installed_sparkd

pytestmark = pytest.mark.lab_last

SETTINGS = "group_vars/all/main.yml"
LOGIN = {"cluster_name": "example", "ansible_user": "admin"}
ACCEPT = ("-e", "accept_new_defaults=true")
#: Prints the state of the deployed files and daemons.
SNAPSHOT = """
find /etc/spark /etc/zookeeper /etc/systemd/system /opt/spark-ha/deployment.json /var/lib/spark/secrets -type f -printf '%p %T@\\n'
systemctl show --property=MainPID zookeeper spark-master spark-worker
"""
TIMEOUTS = "grep -E 'Limit|Timeout' /etc/zookeeper/zoo.cfg; grep -oE 'sparkd[.a-z]*(Timeout|Lease)=[0-9a-z]+' /etc/spark/spark-env.sh"


def write_settings(lab, variables):
    (lab.inventory / SETTINGS).write_text(yaml.safe_dump(LOGIN | variables))


def changelog_block():
    return yaml.safe_load(re.search(r"(?s)\*\*without the line\*\*.*?```yaml\n(.*?)```", (ROOT / "CHANGELOG.md").read_text())[1])


class OldCluster(NamedTuple):
    finished_job: str
    offers: dict[str, tuple[int, int]]


def worker_offers(lab):
    return {worker["host"]: (worker["cores"], worker["memory"]) for worker in lab.client.workers() if worker["state"] == "ALIVE"}


@pytest.fixture(scope="module")
def old_cluster(lab, tmp_path_factory):
    """The open cluster, after a job has finished and the workers and masters were stopped."""
    # Later releases deploy a secure cluster by default.
    checkout = check_out_release(RELEASE_0_7_COMMIT, tmp_path_factory.mktemp("open"))
    lab.play("playbooks/destroy.yml", "-e", "destroy_confirm=example destroy_data=true")
    write_settings(lab, {})
    lab.set_variables({"spark_separate_users": False, "spark_web_users": {}})
    shutil.rmtree(lab.bundles, ignore_errors=True)
    lab.deploy(checkout=checkout)
    cluster = OldCluster(lab.submit("--wait", "--", "true", checkout=checkout), worker_offers(lab))
    for unit in ("spark-worker", "spark-master"):
        for host in lab.hosts:
            lab.on_host(host, f"systemctl stop {unit}")
    return cluster


def test_the_playbooks_change_nothing_and_name_both_choices(lab, old_cluster):
    before = {host: lab.on_host(host, SNAPSHOT) for host in lab.hosts}
    for arguments in (["site.yml"], ["site.yml", *ACCEPT], ["playbooks/stop.yml"], ["playbooks/status.yml"]):
        output = lab.play(*arguments, succeeds=False)
        assert "set cluster_secure: false" in output and "set cluster_secure: true" in output
    write_settings(lab, changelog_block() | {"cluster_secure": False})
    assert "CHANGELOG.md#new-defaults" in lab.play("site.yml", succeeds=False)
    assert {host: lab.on_host(host, SNAPSHOT) for host in lab.hosts} == before


def test_the_changelogs_block_keeps_the_settings_and_the_records(lab, old_cluster):
    old_sparkd = installed_sparkd(lab)
    timeouts = lab.on_host("spark-a", TIMEOUTS)
    lab.play("site.yml", *ACCEPT)
    assert lab.client.driver(old_cluster.finished_job)["state"] == "FINISHED"
    assert installed_sparkd(lab) != old_sparkd
    assert lab.on_host("spark-a", TIMEOUTS) == timeouts
    assert worker_offers(lab) == old_cluster.offers
    assert re.search(r"spark\.dynamicAllocation\.enabled\W+false", lab.submit("--dry-run", "--py", PROJECT / "load.py"))
    assert not re.search(r"changed=[1-9]", lab.play("site.yml"))


def test_turning_security_on_replaces_the_secrets_and_keeps_the_records(lab, old_cluster):
    old_token = (lab.bundles / "ada/token").read_text()
    exposed = lab.on_host("spark-a", "cd /var/lib/spark/secrets; cat cluster.secret rest.key zookeeper.secret").split()
    exposed.append(lab.on_host("spark-a", "cat ~spark/.ssh/id_*.pub").split()[1])

    write_settings(lab, changelog_block() | {"cluster_secure": True})
    before = lab.on_host("spark-a", SNAPSHOT)
    assert "must not keep them: sparkd_cluster_secret" in lab.play("site.yml", "-e", f"sparkd_cluster_secret={exposed[0]}", succeeds=False)
    assert lab.on_host("spark-a", SNAPSHOT) == before

    lab.play("site.yml")
    for host in lab.hosts:
        files = lab.on_host(host, "cat /etc/spark-master/* /var/lib/spark/secrets/* ~spark/.ssh/authorized_keys")
        assert [secret for secret in exposed if secret in files] == []
    assert [warning for warning in lab.healthy_status()["warnings"] if "secret" in warning] == []
    lab.write_bundle()
    assert lab.client.driver(old_cluster.finished_job)["state"] == "FINISHED"
    assert "done" in run(*lab.bundle_command(PROGRAMS / "sparkd", "submit", "--follow", "--", "echo", "done"))

    (lab.bundles / "ada/token").write_text(old_token)
    with pytest.raises(rest.Refused) as rejection:
        lab.new_client().drivers()
    assert rejection.value.status == 403

    # A secure cluster needs no line.
    write_settings(lab, changelog_block())
    assert not re.search(r"changed=[1-9]", lab.play("site.yml"))
