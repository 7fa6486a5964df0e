"""Follow "Upgrade from an older release" in docs/upgrade-notes.md."""

import re
import shlex

from labs import PROGRAMS, run

from sparkd import __version__

from .conftest import HOST

DEPLOY = ("site.yml", "-e", "accept_new_defaults=true")
SECRETS = "sha256sum /var/lib/spark/secrets/cluster.secret /etc/spark-master/rest.key"
INSTALLATION = """
ls /opt/sparkd; readlink /opt/sparkd/current; sha256sum /opt/spark-ha/deployment.json /etc/systemd/system/spark-*.service
systemctl show --property=MainPID spark-master spark-worker
"""


def records(lab):
    return {driver["id"]: (driver["state"], driver["owner"], driver["submitted_ms"]) for driver in lab.client.drivers()}


def test_an_older_cluster_is_rejected_while_it_runs_and_deploys_after_a_stop(lab, older):
    lab.deploy(checkout=older)
    job = lab.submit("--wait", "--", "echo", "written before the upgrade", checkout=older)
    old_records = records(lab)
    secrets = lab.on_host(HOST, SECRETS)
    installation = lab.on_host(HOST, INSTALLATION)
    assert old_records[job][:2] == ("FINISHED", "ada")

    output = lab.play_verbatim("site.yml", succeeds=False)
    message = " ".join(output.split())
    assert f"spark-worker 0.6.0 on {HOST}; spark-master 0.6.0 on {HOST}" in message
    assert "first upgrade to spark-ha 0.8.0" in message
    assert lab.on_host(HOST, INSTALLATION) == installation

    # Ansible can print the message twice.
    stop_commands = dict.fromkeys(re.findall(r"ansible (-i \S+ \S+ -b -m raw -a '[^']+')", message))
    assert len(stop_commands) == 2
    for arguments in stop_commands:
        run(PROGRAMS / "ansible", *shlex.split(arguments))

    assert f"Release: spark-ha {__version__}" in lab.play(*DEPLOY)
    assert lab.on_host(HOST, SECRETS) == secrets
    # These requests use the token and the CA in the bundle that the older release wrote.
    assert records(lab) == old_records
    assert "written before the upgrade" in run(*lab.bundle_command(PROGRAMS / "sparkd", "logs", job))
    assert lab.client.driver(lab.submit("--wait", "--", "true"))["state"] == "FINISHED"
