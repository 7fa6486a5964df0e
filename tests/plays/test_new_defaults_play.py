"""site.yml stops before it changes the defaults of a cluster that an earlier release has deployed. The measurements are samples."""

import json

import yaml
from playing import ROOT, run
from preflight_stubs import STUB, VERDICT
from support.preflight_samples import sample_facts
from unreachable import failing_ssh

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unit_paths import CURRENT_DEFAULTS, DEFAULTS_RECORD
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import layout_probe

#: A part of the file that release 0.7.0 writes in place of the marker.
OLD_RECORD = '{"spark_shuffle_service": true}'
STOP = "accept_new_defaults: false"


def deployed_facts(root, record, secure):
    files = {f"etc/spark/{DEFAULTS_RECORD}": record, "etc/profile.d/spark-ha.sh": ""}
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return sample_facts(
        layout=layout_probe.probe_deployed_layout({"conf_dir": "/etc/spark", "host": "a", "master": False}, root),
        security={"services": ["master"], "secure": secure, "zookeeper_tls": None},
        launcher={"controllers": ["memory", "cpu"]},
    )


def choices(directory, record, secure=True, **variables):
    """Run site.yml's checks, and return the output of a run that stops for a missing choice, or an empty string."""
    (directory / "action_plugins").mkdir(exist_ok=True)
    (directory / "action_plugins/preflight_host.py").write_text(STUB)
    # The samples would fail the later checks.
    (directory / "action_plugins/preflight_verdict.py").write_text(
        f"{VERDICT}preflight_verdict.host_rules.run_host_checks = lambda *_: []\n"
    )
    variables |= {
        "ansible_ssh_executable": failing_ssh(directory),
        "lock_enabled": False,
        "sample": deployed_facts(directory / "root", record, secure),
    }
    groups = {name: {"hosts": {"a": {}, "b": {}, "c": {}}} for name in ("zookeeper", "spark_masters")}
    (directory / "hosts.json").write_text(json.dumps({"all": {"vars": variables}, **groups}))
    plays = yaml.safe_load((ROOT / "site.yml").read_text())
    last = [play["name"] for play in plays].index("Lock the cluster and validate the hosts")
    (directory / "play.yml").write_text(json.dumps(plays[: last + 1]))
    # The samples have no sizes to compute.
    code, output = run(directory / "hosts.json", directory / "play.yml", "-e", "spark_auto_size=false")
    assert not (directory / "ssh.log").exists()
    assert code == 0 or "nothing was changed" in output, output
    return " ".join(output.split()) if code else ""


def test_an_earlier_release_stops_the_run_until_the_user_accepts_the_defaults(tmp_path):
    output = choices(tmp_path, OLD_RECORD)
    assert "1 problem on the hosts" in output and STOP in output and "CHANGELOG.md#new-defaults" in output, output
    assert choices(tmp_path, OLD_RECORD, accept_new_defaults=True) == ""


def test_the_current_defaults_need_no_option(tmp_path):
    assert choices(tmp_path, CURRENT_DEFAULTS) == ""


def test_an_open_cluster_also_needs_the_choice_of_security(tmp_path):
    output = choices(tmp_path, OLD_RECORD, secure=False)
    assert "2 problems on the hosts" in output and STOP in output, output
    assert "set cluster_secure: false" in output and "set cluster_secure: true" in output
    assert "cluster_secure: not set" in choices(tmp_path, OLD_RECORD, secure=False, accept_new_defaults=True)
