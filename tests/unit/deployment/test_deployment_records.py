"""Sequences of runs on hosts that are directories, and the status that follows from their deployment records."""

import json
import stat
from fnmatch import fnmatchcase

import pytest
from support.inventories import SPECS, inventory, one
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.deployment import record_file
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup.file import VARIABLES as BACKUP_VARIABLES
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.deployment import changes
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import host_settings, releases
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import Cluster, Host, evaluate_health
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.text import render_report

GROUPS = {"zookeeper": ["z"], "spark_masters": ["m1", "m2"], "spark_workers": ["w1", "w2"]}
HOSTS = ["z", "m1", "m2", "w1", "w2"]
TOKYO = {"spark_defaults": {"spark.sql.session.timeZone": "Asia/Tokyo"}}


class Hosts:
    def __init__(self, directory):
        self.directory = directory
        self.now_s = 1000

    def profile(self, host):
        return self.directory / host / "etc/profile.d" / ("zookeeper.sh" if host == "z" else "spark-ha.sh")

    def create(self, host):
        for path in ("opt/spark-ha", "etc/profile.d", "usr/local/bin"):
            (self.directory / host / path).mkdir(parents=True, exist_ok=True)

    def install_sparkd(self, host, release, checksum="new"):
        link = self.directory / host / record_file.SPARKD_COMMAND
        link.unlink(missing_ok=True)
        link.symlink_to(self.directory / f"sparkd-{release}-3.11-x86_64-{checksum}/bin/sparkd")

    def read(self, names=HOSTS):
        return {host: record_file.read_record(self.directory / host) for host in names}

    def deploy(self, variables=None, *, limit=HOSTS, down=(), groups=GROUPS, host_variables=None, release="0.6.0", partial=False):
        """Write the records as site.yml does. Preflight also probes the masters that --limit excludes."""
        self.now_s += 60
        names = [host for host in limit if host not in down]
        deployed = self.read({*names, *groups["spark_masters"]} - set(down))
        expected = host_settings.settings_digests_by_host(inventory(groups, variables, host_variables), release)
        run = changes.Run(release, expected, names, groups["spark_masters"], partial, self.now_s)
        for host, record in changes.plan_deployment_records(run, deployed).items():
            self.create(host)
            template = "zookeeper/profile.sh.j2" if host == "z" else "profile.sh.j2"
            self.profile(host).write_text((ROOT / "templates" / template).read_text())
            if host != "z":
                self.install_sparkd(host, release)
            record_file.write_record(record, private=False, root=self.directory / host)

    def status(self, names=HOSTS):
        probed = [Host(name, frozenset({"spark_clients"}), {"deployment": state}) for name, state in self.read(names).items()]
        return evaluate_health(Cluster("lab", "sparkd", "4.3.0", "NONE", "spark://m1:7077"), probed)

    def missed(self, names=HOSTS):
        """Return the hosts that the status names. Any other warning is returned in full."""
        return "".join(warning.partition(" missed a change")[0] for warning in self.status(names)["warnings"])

    def files(self):
        return {path: (path.stat().st_ino, path.read_text()) for path in self.directory.glob(f"*/{record_file.FILE}")}


@pytest.fixture
def hosts(tmp_path):
    deployed = Hosts(tmp_path)
    deployed.deploy()
    return deployed


@pytest.mark.parametrize("absent", ["m1", "m2", "w1"])
def test_an_absent_host_is_named_until_a_run_updates_it(hosts, absent):
    hosts.deploy(TOKYO, down=[absent])
    assert hosts.missed() == absent
    hosts.deploy(TOKYO, down=[absent])
    assert hosts.missed() == absent
    hosts.deploy(TOKYO, limit=[absent])
    assert hosts.missed() == ""


@pytest.mark.parametrize("limit", [HOSTS, ["m2"], ["w1"]])
def test_an_unchanged_run_writes_nothing(hosts, limit):
    before = hosts.files()
    hosts.deploy(limit=limit)
    assert hosts.files() == before


@pytest.mark.parametrize(
    ("variables", "missed"),
    [
        (TOKYO, "m1, w1, w2"),
        ({"zookeeper_heap": "2g"}, "z"),
        ({"spark_queues": {"etl": {}}}, "m1"),
        ({"spark_worker_cores": 3}, "w1, w2"),
        ({"spark_connect_memory": "9g"}, ""),
        ({"java_version": 25}, "z, m1, w1, w2"),
        ({"lock_wait_s": 5, "cluster_cache_dir": "/home/bob", "cluster_repeat_checks": True, "service_accept_outage": True}, ""),
        ({"zookeeper_start_timeout_s": 900, "spark_shuffle_start_timeout_s": 900}, ""),
        (dict.fromkeys(BACKUP_VARIABLES.values(), "secret"), ""),
    ],
)
def test_only_the_hosts_that_a_change_concerns_miss_it(hosts, variables, missed):
    hosts.deploy(variables, limit=["m2"])
    assert hosts.missed() == missed


def controller_files(directory, jar="a.jar"):
    return {
        "spark_extra_jars": [f"{directory}/{jar}", {"src": f"{directory}/b.jar"}],
        "spark_conf_files": {"hive-site.xml": {"src": f"{directory}/hive-site.xml"}, "note.txt": "text"},
    }


def test_the_directory_of_another_operators_checkout_is_not_a_change(hosts):
    hosts.deploy(controller_files("/home/ada/files"))
    hosts.deploy(controller_files("/home/bob/files"), limit=["w1"])
    assert hosts.missed() == ""
    hosts.deploy(controller_files("/home/bob/files", jar="new.jar"), down=["w2"])
    assert hosts.missed() == "w2"


def test_the_order_and_the_types_of_keys_are_not_a_change(hosts):
    hosts.deploy({"spark_queues": {"2027": {}, "etl": {}}})
    hosts.deploy({"spark_queues": {"etl": {}, 2027: {}}}, limit=["m1"])
    assert hosts.missed() == ""


def test_a_host_variable_concerns_only_its_host(hosts):
    hosts.deploy(host_variables={"w1": TOKYO}, limit=["w1"])
    assert hosts.missed() == ""


def test_a_new_worker_concerns_no_other_host_but_a_new_master_does(hosts):
    hosts.deploy(groups=GROUPS | {"spark_workers": ["w1", "w2", "w3"]}, limit=["w3"])
    assert hosts.missed([*HOSTS, "w3"]) == ""
    hosts.deploy(groups=GROUPS | {"spark_masters": ["m1", "m2", "w2"]}, down=["w1"])
    assert hosts.missed() == "w1"


def test_a_change_on_one_worker_is_missed_by_the_others_until_it_is_reverted(hosts):
    for _ in range(2):
        hosts.deploy(TOKYO, limit=["w1"])
        assert hosts.missed() == "m1, m2, w2"
    hosts.deploy(limit=["w1"])
    assert hosts.missed() == ""


def test_the_later_of_two_runs_without_a_common_host_counts(hosts):
    hosts.deploy(TOKYO, limit=["m1"], down=["m2"])
    hosts.deploy({"spark_log_level": "debug"}, down=["m1"])
    assert hosts.missed() == "m1"


def test_a_change_counts_although_the_clock_went_back(hosts):
    hosts.now_s = 0
    hosts.deploy(TOKYO, down=["m1"])
    assert hosts.missed() == "m1"


def test_the_list_of_an_outdated_master_does_not_apply_to_current_hosts(hosts):
    hosts.deploy(TOKYO, down=["m1"])
    assert hosts.missed(["m1", "w1"]) == ""


def test_a_run_with_tags_records_its_change_but_no_earlier_change_or_release(hosts):
    hosts.deploy(TOKYO, down=["m1"], partial=True)
    assert hosts.missed() == "m1"
    before = hosts.files()
    hosts.deploy(TOKYO, partial=True)
    hosts.deploy(TOKYO, release="0.7.0", partial=True)
    assert hosts.files() == before


@pytest.mark.parametrize(
    ("tags", "skipped", "partial"),
    [(["all"], ["notest", "status_run"], False), (["all"], ["sparkd_install"], True), (["spark_configure"], [], True)],
)
def test_tags_that_omit_files_make_a_run_partial(tags, skipped, partial):
    assert changes.is_partial_run(tags, skipped) == partial


def test_the_status_shows_the_releases(hosts):
    assert "\nRelease: spark-ha 0.6.0\n" in render_report(hosts.status())
    hosts.deploy(release="0.7.0", down=["w2"])
    assert "0.7.0 on z, m1, m2, w1; 0.6.0 on w2\n" in render_report(hosts.status())
    assert hosts.missed() == "w2"


def test_a_host_without_a_record_is_named_only_after_it_missed_the_upgrade(tmp_path):
    hosts = Hosts(tmp_path)
    hosts.create("m1")
    hosts.install_sparkd("m1", "0.5.0")
    assert hosts.missed() == ""
    hosts.deploy(down=["m1"])
    assert hosts.missed() == "m1"
    assert "0.5.0 on m1" in render_report(hosts.status())


def test_an_older_checkout_leaves_stale_records(hosts):
    hosts.install_sparkd("m1", "0.5.0")
    hosts.install_sparkd("m2", "0.6.0", checksum="old")
    for host in ("z", "w1"):
        hosts.profile(host).write_text("# Ansible managed\n")
    (warning,) = hosts.status()["warnings"]
    assert "record of z, m1, m2, w1 is stale" in warning
    assert [host["release"] for host in hosts.status()["hosts"][:2]] == [None, "0.5.0"]
    hosts.deploy()
    assert hosts.status()["warnings"] == []


@pytest.mark.parametrize("text", ["", "[]", "null", '{"release": "0.6.0"}'])
def test_a_damaged_record_is_replaced(hosts, tmp_path, text):
    (tmp_path / "m1" / record_file.FILE).write_text(text)
    assert hosts.missed() == "m1"
    hosts.deploy()
    assert hosts.missed() == ""


def test_the_record_of_a_later_release_may_have_more_fields(hosts, tmp_path):
    file = tmp_path / "z" / record_file.FILE
    file.write_text(json.dumps(json.loads(file.read_text()) | {"release": "0.7.0", "more": 1}))
    assert hosts.read()["z"]["release"] == "0.7.0"


@pytest.mark.parametrize(("private", "mode"), [(True, 0o600), (False, 0o644)])
def test_only_root_reads_a_private_record(hosts, tmp_path, private, mode):
    record_file.write_record(hosts.read()["m1"]["record"], private, tmp_path / "w1")
    assert stat.S_IMODE((tmp_path / "w1" / record_file.FILE).stat().st_mode) == mode


def test_an_older_checkout_is_rejected_unless_it_is_allowed(hosts):
    hosts.deploy(release="0.10.0", limit=["z"])
    hosts.install_sparkd("w1", "0.10.0")  # An interrupted upgrade has not written the record yet.
    problem = one(list(releases.check_downgrade(hosts.read(), "0.9.0", allows_downgrade=False)))
    assert (problem.hosts, problem.warning) == (("z", "w1"), False)
    assert one(list(releases.check_downgrade(hosts.read(), "0.9.0", allows_downgrade=True))).warning
    assert list(releases.check_downgrade(hosts.read(), "0.10.0", allows_downgrade=False)) == []


def test_every_pattern_matches_a_variable():
    patterns = [*host_settings.IGNORED, *host_settings.CONCERNED_GROUPS]
    assert [pattern for pattern in patterns if not any(fnmatchcase(name, pattern) for name in SPECS)] == []
