"""Renders the files in /etc/spark with Ansible and the role's variables, and evaluates them with a real bash."""

from __future__ import annotations

import getpass
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from support.certificates import Authority
from support.inventories import SMALL_CLUSTER
from support.preflight_samples import sample_facts

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.python_packages import build_launcher_script
from sparkd.config import loader, sources
from sparkd.config.child_env import inheritable_variables
from sparkd.localcluster.process import MARK
from sparkd.shared import writes_jar
from sparkd.up import LocalCluster

ROOT = Path(__file__).resolve().parents[2]
AWKWARD = """a b'c"d$HOME`id`\\e#;&é"""
WITHOUT_ARROW = ["spark.sql.execution.pythonUDF.arrow.enabled false", "spark.sql.execution.pythonUDTF.arrow.enabled false"]
DYNAMIC_ALLOCATION = ["spark.dynamicAllocation.enabled true", "spark.dynamicAllocation.minExecutors 1"]
CASES: dict[str, dict[str, Any]] = {
    "zookeeper": {},
    "external": {"zookeeper_external": "z1:2181,z2:2181/chroot", "spark_zookeeper_dir": "/other"},
    "filesystem": {"spark_recovery_mode": "FILESYSTEM", "spark_recovery_directory": "/mnt/a b/recovery"},
    "none": {"spark_recovery_mode": "NONE", "spark_version": "3.5.9"},
    "sizes": {"spark_worker_cores": 3, "spark_worker_memory": "1024m", "spark_daemon_memory": "100m", "cluster_address": "10.0.0.5"},
    "awkward": {
        "spark_daemon_properties": {"spark.x": AWKWARD, "spark.empty": "", "spark.flag": True},
        "spark_environment": {"EXTRA": AWKWARD},
        "spark_defaults": {"spark.y": "back\\slash", "spark.flag": False},
        "spark_hadoop_home": "/opt/ha doop",
    },
    "rest": {
        "spark_rest_enabled": True,
        "spark_rest_filters": {"org.apache.spark.ui.JWSFilter": {"secretKey": AWKWARD}},
        "spark_rest_port": 6067,
    },
    "shuffle": {"spark_shuffle_service": True, "spark_shuffle_port": 7400, "spark_defaults": {"spark.z": 1}},
    "packages": {"spark_python_packages": ["pandas<3", "pyarrow"]},
    "options": {"spark_conf_files": {"java-opts": "-Down=1\n"}, "spark_defaults": {"spark.hadoop.fs.s3a.secret.key": "hidden"}},
    "archive": {"spark_class_archive": True},
    "patient": {"spark_defaults": {"spark.network.timeout": "600s"}},
    "written": {
        "spark_defaults": {"spark.a": None, "spark.b": ["x", "y"], "spark.eventLog.enabled": True, "spark.deploy.maxDrivers": 7},
        "spark_environment": {"FLAG": True, "NOTHING": None},
        "spark_environment_lines": ["export JARS=$(echo /a/*.jar)", 'export LD_LIBRARY_PATH="/opt/native:${LD_LIBRARY_PATH:-}"'],
        "spark_local_dir": ["/data1", "/data2 "],
        "spark_tmp_dir": "/var/lib/spark/tmp",
    },
    "user": {
        "spark_conf_dir": "{{ out_root }}/conf",
        "spark_install_root": "{{ out_root }}/opt",
        "spark_log_dir": "{{ out_root }}/log",
        "spark_local_dir": ["{{ out_root }}/scratch"],
        "spark_defaults": {"spark.hadoop.fs.s3a.secret.key": "hidden-1", "spark.visible": 1},
        "spark_environment": {"AWS_SECRET_ACCESS_KEY": "hidden-2", "TOKENIZERS_PARALLELISM": "false", "LANG": "C", "SCALA_HOME": "/s"},
        "spark_environment_lines": ["if true; then", "  export DB_PASSWORD=hidden-3", "fi", "export FROM_LINE=1"],
        "spark_daemon_properties": {"spark.ssl.keyPassword": "hidden-4"},
        "spark_conf_files": {"hive-site.xml": {"src": "hive-site.xml"}, "fairscheduler.xml": "<allocations/>"},
        "spark_extra_jars": ["driver.jar"],
        "spark_loggers": {"org.apache.kafka": "WARN", "org.apache.parquet": False},
    },
    "switching": {"__preflight_host": {"facts": sample_facts(daemons={"spark-worker.service": "sparkd"})}},
    "running": {"__preflight_host": {"facts": sample_facts(daemons={"spark-worker.service": "apache"})}},
    "sparkd": {
        "spark_daemons": "sparkd",
        "spark_daemon_memory": "512m",
        "__sparkd_secrets": {"rest": "a2V5", "cluster": "c", "zookeeper": "z"},
    },
    "impatient": {
        "spark_daemons": "sparkd",
        "spark_worker_timeout_s": 5,
        "spark_silence_timeout_s": 5,
        "__sparkd_secrets": {"rest": "a2V5"},
    },
    "overridden": {
        "spark_daemons": "sparkd",
        "spark_silence_timeout_s": 5,
        "spark_short_lease_ms": 3000,
        "spark_defaults": {"spark.sparkd.silenceTimeout": "9s", "spark.sparkd.zookeeper.shortLease": "6s"},
        "__sparkd_secrets": {"rest": "a2V5"},
    },
    "secure": {
        "spark_silence_timeout_s": "5",
        "spark_short_lease_ms": "3000",
        "spark_silence_restarts_drivers": "yes",
        "spark_daemons": "sparkd",
        "cluster_secure": True,
        "spark_conf_dir": "{{ out_root }}/secure/conf",
        "sparkd_secrets_dir": "{{ out_root }}/secure/worker",
        "__sparkd_secrets": {"spark": "hidden-" + AWKWARD, "operator_token": "hidden-token", "rest": "hidden-key"},
    },
    "separate": {
        "spark_daemons": "sparkd",
        "cluster_secure": True,
        "spark_separate_users": True,
        "spark_conf_dir": "{{ out_root }}/separate",
        "__sparkd_secrets": {"spark": "s", "daemons": "d", "operator_token": "t", "rest": "r"},
    },
}
HIVE_SITE = """<configuration>
<property><name>javax.jdo.option.ConnectionPassword</name><value>hidden-5</value></property>
<property><name>hive.metastore.uris</name><value>thrift://metastore:9083</value></property>
</configuration>
"""
PLAY = """
- hosts: all
  gather_facts: false
  tasks:
    - name: Load the role's variables without running its tasks
      ansible.builtin.import_role: {name: spark, tasks_from: prune, rolespec_validate: false}
      tags: [never]
    - name: Save the files that the role would write
      dump_spark_files:
        dest: "{{ out_root }}/{{ inventory_hostname }}.json"
"""
#: The suffix of each file that the tests read, and the file's path on a host.
FILES = {
    **{name: f"/etc/spark/{name}" for name in ("spark-env.sh", "spark-defaults.conf", "workers")},
    "opts": "/etc/spark/daemon-secrets.opts",
    "profile.sh": "/etc/profile.d/spark-ha.sh",
    "sudoers": "/etc/sudoers.d/spark-ha",
    "spark-service.sh": "/opt/spark/spark-4.3.0/sbin/spark-service.sh",
}


@pytest.fixture(scope="module")
def rendered(tmp_path_factory: pytest.TempPathFactory) -> Path:
    out = tmp_path_factory.mktemp("rendered")
    groups: dict[str, Any] = {
        name: {"hosts": {host: {} for host in ("h1", "h2", "h3")}} for name in ("zookeeper", "spark_masters", "spark_workers")
    }
    inventory = {
        "all": {
            "hosts": {"h1": {}, "h2": {}, "h3": {}},
            "children": {**groups, "cases": {"hosts": CASES}},
            "vars": {"spark_daemons": "apache", **SMALL_CLUSTER},
        }
    }
    (out / "inventory.json").write_text(json.dumps(inventory))
    (out / "play.yml").write_text(PLAY)
    (out / "driver.jar").write_bytes(b"\xca\xfe")
    (out / "hive-site.xml").write_text(HIVE_SITE)
    given = {
        "out_root": str(out),
        "cluster_templates": str(ROOT / "templates"),
        "cluster_tls_dir": f"{out}/secure/tls",
        "cluster_secure_secrets_dir": f"{out}/secure/master",
        "cluster_packages_dir": f"{out}/packages",
        "cluster_java_home": "/usr/lib/jvm/java-17",
        "ansible_connection": "local",
        "ansible_python_interpreter": "{{ ansible_playbook_python }}",
    }
    command = ["ansible-playbook", "-i", str(out / "inventory.json"), "-l", "cases", "-e", json.dumps(given), str(out / "play.yml")]
    environ = {**os.environ, "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"), "PYTHONPATH": str(ROOT / "tests/plays/compiled")}
    environ["ANSIBLE_ACTION_PLUGINS"] = str(ROOT / "tests/plays/action_plugins")
    done = subprocess.run(command, cwd=ROOT, env=environ, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr
    for case in CASES:
        entries = json.loads((out / f"{case}.json").read_text())
        files = {name: entries.get(path, {}) for name, path in FILES.items()}
        for name, entry in files.items():
            (out / f"{case}.{name}").write_text(entry.get("content") or entry.get("secret_content", ""))
        secret = {"env": "secret_content" in files["spark-env.sh"], "defaults": "secret_content" in files["spark-defaults.conf"]}
        (out / f"{case}.secret").write_text(json.dumps(secret))
        (out / f"{case}.deferred").write_text(json.dumps([FILES[name] for name in ("spark-env.sh", "opts") if not files[name]]))
    return out


def defaults(rendered: Path, case: str) -> list[str]:
    """Return the lines of spark-defaults.conf that follow the header and the decommission settings, without the redaction pattern."""
    lines = (rendered / f"{case}.spark-defaults.conf").read_text().splitlines()[2:]
    leaving = [line for line in lines if ".decommission." in line]
    assert leaving == lines[: len(leaving)] and "spark.decommission.enabled true" in leaving
    assert lines[-1].startswith("spark.redaction.regex (?i:secret|")
    return lines[len(leaving) : -1]


def environment(rendered: Path, case: str, **given: str) -> dict[str, str]:
    """Return the environment after bash sources spark-env.sh as load-spark-env.sh does."""
    path = rendered / f"{case}.spark-env.sh"
    subprocess.run(["bash", "-n", str(path)], check=True)
    script = f"set -a; . {shlex.quote(str(path))}; set +a; env -0"
    done = subprocess.run(["bash", "-euc", script], env={"PATH": os.environ["PATH"], **given}, capture_output=True, text=True, check=True)
    assert done.stderr == ""
    return dict(entry.split("=", 1) for entry in done.stdout.split("\0") if "=" in entry)


def options(env: dict[str, str]) -> dict[str, str]:
    """Return the Java options, split as Spark's launcher does: like a shell, see CommandBuilderUtils.parseOptionString."""
    return dict(word.removeprefix("-D").split("=", 1) for word in shlex.split(env["SPARK_DAEMON_JAVA_OPTS"]))


def test_jobs_inherit_the_same_variables_from_loopback_and_deployed_workers(rendered: Path, tmp_path: Path) -> None:
    """If this test fails, add the new variable to tests/support/deployed_worker.py, or to `unused_by_jobs`."""
    unused_by_jobs = {"SCALA_HOME", "SPARK_DAEMON_MEMORY", "SPARK_MASTER_HOST", "SPARK_MASTER_PORT", "SPARK_MASTER_WEBUI_PORT"}
    unused_by_jobs |= {"SPARK_WORKER_DIR", "SPARK_WORKER_PORT", "SPARK_WORKER_WEBUI_PORT"}
    unit = (ROOT / "templates/systemd/spark-worker.sparkd.service.j2").read_text()
    settings = " ".join(re.findall(r"^Environment=(.*(?:\n .*)*)", unit, re.MULTILINE))
    unit_variables = dict.fromkeys(re.findall(r"\b([A-Z][A-Z0-9_]+)(?:':|=)", settings), "unused")
    deployed = inheritable_variables(environment(rendered, "sparkd", SPARK_ENV_LOADED="1", **unit_variables))

    for name in ("bin/java", "jars/spark-core_2.13-4.3.0.jar"):
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).touch(0o755)
    environ = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}", "SPARK_HOME": str(tmp_path)}
    cluster = LocalCluster(tmp_path / "cluster", masters=1, workers=1, recovery="none", environ=environ)
    cluster._configure_child_processes()
    loopback = inheritable_variables(sources.read_daemon_config("worker", [], cluster.child("worker-1")._environ).environ)

    assert loopback.keys() - {MARK} == deployed.keys() - unused_by_jobs
    assert loopback["SPARK_SCALA_VERSION"] == deployed["SPARK_SCALA_VERSION"]
    java_opts = json.loads((rendered / "sparkd.json").read_text())["/etc/spark/java-opts"]["content"]
    assert Path(loopback["SPARK_CONF_DIR"], "java-opts").read_text() == java_opts


def test_zookeeper(rendered: Path) -> None:
    env = environment(rendered, "zookeeper")
    assert options(env) == {
        "log4j2.configurationFile": "/etc/spark/log4j2-daemon.properties",
        "spark.deploy.recoveryMode": "ZOOKEEPER",
        "spark.deploy.zookeeper.url": "h1:2181,h2:2181,h3:2181",
        "spark.deploy.zookeeper.dir": "/spark",
        "spark.worker.timeout": "15",
        "spark.deploy.recoveryTimeout": "10s",
        "spark.master.rest.enabled": "false",
    }
    expected = {
        "JAVA_HOME": "/usr/lib/jvm/java-17",
        "SCALA_HOME": "/opt/scala/current",
        "SPARK_SCALA_VERSION": "2.13",
        "SPARK_MASTER_HOST": "zookeeper",
        "SPARK_MASTER_PORT": "7077",
        "SPARK_MASTER_WEBUI_PORT": "8080",
        "SPARK_WORKER_DIR": "/var/lib/spark/work",
        "SPARK_LOG_DIR": "/var/log/spark",
        "SPARK_DAEMON_MEMORY": "1g",
        "SPARK_DAEMON_NAME": "spark-daemon",
    }
    assert {name: env.get(name) for name in expected} == expected
    assert not {"SPARK_WORKER_CORES", "SPARK_WORKER_MEMORY", "HADOOP_HOME", "SPARK_PUBLIC_DNS"} & set(env)


def test_the_class_archive_is_added_to_spark_class_without_exporting_a_function(rendered: Path) -> None:
    hook, on_host, spark_env = rendered / "class_archive.sh", "/opt/spark-ha/class_archive.sh", rendered / "archive.spark-env.sh"
    spark_env.write_text(spark_env.read_text().replace(on_host, str(hook)))
    hook.write_text(json.loads((rendered / "archive.json").read_text())[on_host]["content"])
    assert environment(rendered, "archive")["BASH_ENV"] == str(hook)
    assert environment(rendered, "archive", BASH_ENV="/dev/null")["BASH_ENV"] == "/dev/null"
    script = f"set -a; . {shlex.quote(str(spark_env))}; type -t exec; env"
    (rendered / "bin").mkdir()
    (rendered / "bin/spark-class").touch()
    environ = {"PATH": os.environ["PATH"], "SPARK_HOME": str(rendered)}
    output = subprocess.check_output(["bash", "-c", script, rendered / "bin/spark-class"], env=environ, text=True)
    assert output.startswith("function\n") and "BASH_FUNC" not in output


def test_without_the_variable_the_class_archive_is_removed(rendered: Path) -> None:
    assert "archive" not in (rendered / "zookeeper.spark-env.sh").read_text()
    entries = json.loads((rendered / "zookeeper.json").read_text())
    paths = ("/opt/spark-ha/class_archive.sh", "/opt/spark-ha/class_archive.py", "/opt/spark/spark-4.3.0/class-archive")
    assert {entries[path]["state"] for path in paths} == {"absent"}


def test_an_external_ensemble_with_a_chroot(rendered: Path) -> None:
    found = options(environment(rendered, "external"))
    assert found["spark.deploy.zookeeper.url"] == "z1:2181,z2:2181/chroot"
    assert found["spark.deploy.zookeeper.dir"] == "/other"


def test_filesystem(rendered: Path) -> None:
    found = options(environment(rendered, "filesystem"))
    assert found["spark.deploy.recoveryMode"] == "FILESYSTEM"
    assert found["spark.deploy.recoveryDirectory"] == "/mnt/a b/recovery"
    assert not [key for key in found if "zookeeper" in key]


def test_none_on_spark_3(rendered: Path) -> None:
    env = environment(rendered, "none")
    assert options(env)["spark.deploy.recoveryMode"] == "NONE"
    assert "spark.deploy.recoveryTimeout" not in options(env), "Spark 3.5 does not support this key"
    assert env["SPARK_SCALA_VERSION"] == "2.12"


def test_sizes_and_address(rendered: Path) -> None:
    env = environment(rendered, "sizes")
    assert (env["SPARK_WORKER_CORES"], env["SPARK_WORKER_MEMORY"], env["SPARK_DAEMON_MEMORY"]) == ("3", "1024m", "100m")
    assert env["SPARK_MASTER_HOST"] == "10.0.0.5"


def test_special_characters_are_preserved(rendered: Path) -> None:
    env = environment(rendered, "awkward")
    assert env["EXTRA"] == AWKWARD
    assert env["HADOOP_HOME"] == "/opt/ha doop"
    found = options(env)
    assert (found["spark.x"], found["spark.empty"], found["spark.flag"]) == (AWKWARD, "", "true")
    assert defaults(rendered, "awkward") == [
        "spark.master spark://h1:7077,h2:7077,h3:7077",
        "spark.shuffle.io.connectionTimeout 15s",
        "spark.shuffle.io.connectionCreationTimeout 2s",
        *WITHOUT_ARROW,
        *DYNAMIC_ALLOCATION,
        "spark.y back\\\\slash",
        "spark.flag false",
    ]


def test_nulls_booleans_and_lists_are_rendered(rendered: Path) -> None:
    env = environment(rendered, "written")
    assert (env["FLAG"], "NOTHING" in env) == ("true", False)
    assert env["SPARK_LOCAL_DIRS"] == "/data1,/data2", "a daemon keeps directories that it cannot write to"
    assert (env["JARS"], env["LD_LIBRARY_PATH"]) == ("/a/*.jar", "/opt/native:")
    assert options(env)["java.io.tmpdir"] == "/var/lib/spark/tmp"
    assert defaults(rendered, "written") == [
        "spark.master spark://h1:7077,h2:7077,h3:7077",
        "spark.driver.defaultJavaOptions -Djava.io.tmpdir=/var/lib/spark/tmp",
        "spark.executor.defaultJavaOptions -Djava.io.tmpdir=/var/lib/spark/tmp",
        "spark.shuffle.io.connectionTimeout 15s",
        "spark.shuffle.io.connectionCreationTimeout 2s",
        *WITHOUT_ARROW,
        *DYNAMIC_ALLOCATION,
        "spark.b x,y",
        "spark.eventLog.enabled true",
        "spark.deploy.maxDrivers 7",
    ]


def test_rest_with_its_filter_and_the_secret_in_a_file_that_java_reads(rendered: Path) -> None:
    env = environment(rendered, "rest")
    words = shlex.split(env["SPARK_DAEMON_JAVA_OPTS"])
    assert words.pop() == "@/etc/spark/daemon-secrets.opts"
    found = dict(word.removeprefix("-D").split("=", 1) for word in words)
    assert found["spark.master.rest.enabled"] == "true"
    assert found["spark.master.rest.port"] == "6067"
    assert found["spark.master.rest.filters"] == "org.apache.spark.ui.JWSFilter"
    assert "secretKey" not in (rendered / "rest.spark-env.sh").read_text()
    assert json.loads((rendered / "rest.secret").read_text()) == {"env": False, "defaults": False}

    key = "spark.org.apache.spark.ui.JWSFilter.param.secretKey"
    java = shutil.which("java")
    assert java is not None, "scripts/bootstrap --dev installs one"
    command = [java, "-Dstderr.encoding=UTF-8", f"@{rendered / 'rest.opts'}", "-XshowSettings:properties", "-version"]
    done = subprocess.run(command, capture_output=True, check=True, env={**os.environ, "LC_ALL": "C.UTF-8"})
    assert f"    {key} = {AWKWARD}" in done.stderr.decode().splitlines()


def test_a_unit_adds_options_and_a_heap_for_its_own_daemon(rendered: Path) -> None:
    """Options for only the worker or the shuffle service go in its unit, because a change to spark-env.sh would restart the masters."""
    plain = environment(rendered, "zookeeper")
    added = environment(rendered, "zookeeper", SPARK_HA_OPTS="-Dspark.a=1 '-Dspark.b=x y'", SPARK_HA_MEMORY="300m")
    assert options(added) == {**options(plain), "spark.a": "1", "spark.b": "x y"}
    assert (plain["SPARK_DAEMON_MEMORY"], added["SPARK_DAEMON_MEMORY"]) == ("1g", "300m")


def test_a_program_keeps_the_version_that_it_was_started_with(rendered: Path, tmp_path: Path) -> None:
    (tmp_path / "spark-4.2.0").mkdir()
    (tmp_path / "current").symlink_to("spark-4.2.0")
    assert environment(rendered, "zookeeper", SPARK_HOME=str(tmp_path / "current"))["SPARK_HOME"] == str(tmp_path / "spark-4.2.0")
    assert environment(rendered, "zookeeper", SPARK_HOME="/no/such/spark")["SPARK_HOME"] == "/no/such/spark"
    assert "SPARK_HOME" not in environment(rendered, "zookeeper")


def test_spark_defaults_enable_the_shuffle_service_for_applications(rendered: Path) -> None:
    assert defaults(rendered, "shuffle")[3:] == [
        "spark.shuffle.service.enabled true",
        "spark.shuffle.service.port 7400",
        "spark.shuffle.service.removeShuffle true",
        *WITHOUT_ARROW,
        *DYNAMIC_ALLOCATION,
        "spark.dynamicAllocation.shuffleTracking.enabled false",
        "spark.z 1",
    ]
    assert (rendered / "shuffle.spark-env.sh").read_text().count("spark.shuffle") == 0
    assert defaults(rendered, "zookeeper") == [
        "spark.master spark://h1:7077,h2:7077,h3:7077",
        "spark.shuffle.io.connectionTimeout 15s",
        "spark.shuffle.io.connectionCreationTimeout 2s",
        *WITHOUT_ARROW,
        *DYNAMIC_ALLOCATION,
    ]


def test_a_custom_network_timeout_also_applies_to_shuffle_fetches(rendered: Path) -> None:
    chosen = (rendered / "patient.spark-defaults.conf").read_text()
    assert "spark.network.timeout 600s" in chosen and "connectionTimeout" not in chosen


def test_files_are_deferred_while_the_other_daemon_implementation_runs(rendered: Path) -> None:
    """Otherwise an old daemon that restarts before the migration stops it would look for its state in the wrong location."""
    deferred = {case: json.loads((rendered / f"{case}.deferred").read_text()) for case in ("switching", "running", "zookeeper")}
    assert deferred["switching"] == ["/etc/spark/spark-env.sh", "/etc/spark/daemon-secrets.opts"]
    assert deferred["running"] == deferred["zookeeper"] == []


@pytest.fixture(scope="module")
def conf(rendered: Path) -> Path:
    """Write the configuration of the case "user", with no access to the paths that an ordinary user cannot use."""
    for path, entry in json.loads((rendered / "user.json").read_text()).items():
        if path.startswith(f"{rendered}/conf/") and entry.get("state", "file") == "file":
            Path(path).parent.mkdir(exist_ok=True)
            Path(path).write_text(entry.get("content", entry.get("secret_content")))
            Path(path).chmod(0o644 if entry.get("mode", "0644") == "0644" else 0)
    for name in ("log", "scratch"):
        (rendered / name).mkdir(mode=0o555)
    return rendered / "conf"


def as_user(conf: Path, *caller: str, **given: str) -> tuple[dict[str, str], str]:
    """Source spark-env.sh without root's file access, from a script with the given name and arguments. Return variables and stderr."""
    unprivileged = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.geteuid() == 0 else []
    command = [*unprivileged, "bash", "-euc", 'set -a; . "$SPARK_CONF_DIR/spark-env.sh"; env -0', *caller]
    environ = {"PATH": os.environ["PATH"], "HOME": "/home/alice", "SPARK_CONF_DIR": str(conf), **given}
    done = subprocess.run(command, env=environ, capture_output=True, text=True, check=True)
    return dict(entry.split("=", 1) for entry in done.stdout.split("\0") if "=" in entry), done.stderr


WRITES_JAR = f"/opt/sparkd/current/lib/{writes_jar.RELATIVE_PATH}"
SUBMIT = ("spark-class", "org.apache.spark.deploy.SparkSubmit")


def test_secrets_are_only_in_files_that_other_users_cannot_read(rendered: Path) -> None:
    entries = json.loads((rendered / "user.json").read_text()).values()
    assert not [entry["path"] for entry in entries if "hidden-" in entry.get("content", "")]
    secret = [entry for entry in entries if "secret_content" in entry]
    assert {entry["mode"] for entry in secret} == {"0640"}
    assert all(any(f"hidden-{number}" in entry["secret_content"] for entry in secret) for number in range(1, 6))


def test_an_ordinary_user_gets_everything_but_the_secrets_and_a_warning(conf: Path) -> None:
    env, warnings = as_user(conf, *SUBMIT)
    assert (env["TOKENIZERS_PARALLELISM"], env["FROM_LINE"]) == ("false", "1")
    assert "hidden-" not in str(env)
    assert "spark.visible 1" in Path(env["SPARK_CONF_DIR"], "spark-defaults.conf").read_text()
    assert "thrift://metastore" in Path(env["SPARK_CONF_DIR"], "hive-site.xml").read_text()
    assert env["SPARK_DIST_CLASSPATH"] == str(conf)
    assert all(text in warnings for text in ("spark-env-secrets.sh", "spark-defaults.conf", "hive-site.xml", "usermod -aG spark"))


def test_only_applications_get_the_jar_for_writes_and_only_once(rendered: Path, tmp_path: Path) -> None:
    (tmp_path / "spark-env.sh").write_text((rendered / "sparkd.spark-env.sh").read_text())
    assert as_user(tmp_path, *SUBMIT, SPARK_DIST_CLASSPATH="/own.jar")[0]["SPARK_DIST_CLASSPATH"] == f"/own.jar:{WRITES_JAR}"
    assert as_user(tmp_path, *SUBMIT, SPARK_DIST_CLASSPATH=writes_jar.PATH)[0]["SPARK_DIST_CLASSPATH"] == writes_jar.PATH
    assert "SPARK_DIST_CLASSPATH" not in environment(rendered, "sparkd")


def test_a_separate_user_gets_a_secret_and_keeps_the_configuration_directory(rendered: Path) -> None:
    """Another directory would put the files in spark_conf_dir after the jars, and would turn off the class data archive."""
    conf = rendered / "separate"
    secret = conf / "users" / getpass.getuser() / "secret.opts"
    secret.parent.mkdir(parents=True)
    secret.touch()
    (conf / "spark-env.sh").write_text(json.loads((rendered / "separate.json").read_text())[f"{conf}/spark-env.sh"]["content"])
    env, _ = as_user(conf, *SUBMIT, SPARK_SUBMIT_OPTS="-Down=1")
    assert (env["SPARK_CONF_DIR"], env["SPARK_DIST_CLASSPATH"]) == (str(conf), WRITES_JAR)
    assert shlex.split(env["SPARK_SUBMIT_OPTS"]) == [f"@{secret}", "-Down=1"]
    assert "SPARK_SUBMIT_OPTS" not in as_user(conf, "spark-class", "org.apache.spark.deploy.history.HistoryServer")[0]


def test_a_member_of_the_group_gets_the_secrets(conf: Path) -> None:
    secret = [path for path in conf.iterdir() if not path.stat().st_mode & 0o400]
    try:
        for path in secret:
            path.chmod(0o400)
        env, warnings = as_user(conf, *SUBMIT)
    finally:
        for path in secret:
            path.chmod(0)
    assert (env["AWS_SECRET_ACCESS_KEY"], env["DB_PASSWORD"], env["SPARK_CONF_DIR"], warnings) == ("hidden-2", "hidden-3", str(conf), "")


@pytest.mark.parametrize(
    ("caller", "given"), [(SUBMIT, {}), (("start-connect-server.sh",), {}), (("spark-daemon.sh",), {"option": "submit"})]
)
def test_thrift_and_connect_servers_get_no_daemon_settings(conf: Path, caller: tuple[str, ...], given: dict[str, str]) -> None:
    env, _ = as_user(conf, *caller, **given)
    assert not {"SPARK_DAEMON_MEMORY", "SPARK_DAEMON_JAVA_OPTS", "SPARK_LOCAL_DIRS"} & set(env)
    assert env["SPARK_LOG_DIR"] == "/home/alice/.local/state/spark/logs"


def test_a_callers_directories_are_kept_even_if_they_are_not_writable(conf: Path) -> None:
    given = {"SPARK_LOCAL_DIRS": "/not/yet/created", "SPARK_LOG_DIR": str(conf.parent / "log")}
    assert given.items() <= as_user(conf, *SUBMIT, **given)[0].items()


@pytest.mark.parametrize(("case", "name"), [("awkward", "spark-env.sh"), ("sparkd", "spark-env.sh"), ("sparkd", "profile.sh")])
def test_every_variable_is_only_a_default(rendered: Path, case: str, name: str) -> None:
    def source(given: dict[str, str]) -> dict[str, str]:
        command = ["bash", "-euc", 'set -a; . "$0"; env -0', str(rendered / f"{case}.{name}")]
        output = subprocess.run(command, env={"PATH": os.environ["PATH"], **given}, capture_output=True, text=True, check=True).stdout
        return dict(entry.split("=", 1) for entry in output.split("\0") if entry)

    computed = {"PATH", "PWD", "SHLVL", "_", "SPARK_DAEMON_JAVA_OPTS", "SPARK_DAEMON_NAME"}
    own = {variable: f"/own/{variable}" for variable in source({}).keys() - computed}
    assert "JAVA_HOME" in own
    assert own.items() <= source(own).items()


def test_a_callers_daemon_options_take_precedence(rendered: Path) -> None:
    found = options(environment(rendered, "zookeeper", SPARK_DAEMON_JAVA_OPTS="-Dspark.worker.timeout=99"))
    assert (found["spark.worker.timeout"], found["spark.deploy.recoveryMode"]) == ("99", "ZOOKEEPER")


def test_spark_environment_overrides_computed_values_and_session_variables(rendered: Path, conf: Path) -> None:
    env, _ = as_user(conf, *SUBMIT, LANG="POSIX")
    assert (env["LANG"], env["SCALA_HOME"]) == ("C", "/s")
    assert "\nexport SCALA_HOME=/s\n" in (rendered / "user.profile.sh").read_text()


def test_an_application_gets_the_current_python_and_a_daemon_gets_the_launcher(rendered: Path) -> None:
    script = rendered / "packages/python3"
    script.parent.mkdir(exist_ok=True)
    script.write_text(build_launcher_script(sys.executable))
    script.chmod(0o755)
    assert environment(rendered, "packages")["PYSPARK_PYTHON"] == str(script)
    command = ["bash", "-c", f'. {rendered}/packages.spark-env.sh; echo "$PYSPARK_PYTHON"', *SUBMIT]
    assert subprocess.check_output(command, env={}, text=True).strip() == sys.executable
    assert not set(WITHOUT_ARROW) & set(defaults(rendered, "packages"))


def test_a_driver_uses_the_active_virtual_environment(rendered: Path, tmp_path: Path) -> None:
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/python3").touch(mode=0o755)
    env = environment(rendered, "zookeeper", VIRTUAL_ENV=str(tmp_path))
    assert env["PYSPARK_DRIVER_PYTHON"] == f"{tmp_path}/bin/python3"
    assert env["PYSPARK_PYTHON"].startswith("/"), "python3 on the PATH may be too old for PySpark"
    assert "PYSPARK_DRIVER_PYTHON" not in environment(rendered, "zookeeper", VIRTUAL_ENV=str(tmp_path), PYSPARK_PYTHON="/own")


@pytest.mark.parametrize("name", ["log4j2.properties", "log4j2-daemon.properties"])
def test_loggers_are_added_and_replace_the_defaults(conf: Path, name: str) -> None:
    loggers = re.findall(r"logger\.(\w+)\.name = (.*)\nlogger\.\1\.level = (.*)", (conf / name).read_text())
    found = sorted((logger, level) for _, logger, level in loggers if logger in ("org.apache.kafka", "org.apache.parquet"))
    assert found == [("org.apache.kafka", "warn"), ("org.apache.parquet", "off")]


def test_a_jar_next_to_the_inventory_is_uploaded_and_linked(rendered: Path) -> None:
    home = rendered / "opt/spark-4.3.0"
    assert (home / "extra-jars/driver.jar").read_bytes() == b"\xca\xfe"
    assert json.loads((rendered / "user.json").read_text())[f"{home}/jars/driver.jar"]["target"] == "../extra-jars/driver.jar"


def test_only_the_apache_daemons_get_the_jar_for_writes_in_sparks_own_directory(rendered: Path) -> None:
    link = f"/opt/spark/spark-4.3.0/jars/{writes_jar.NAME}"
    assert json.loads((rendered / "zookeeper.json").read_text())[link]["target"] == f"../extra-jars/{writes_jar.NAME}"
    assert link not in json.loads((rendered / "sparkd.json").read_text())


def test_a_changed_secret_changes_spark_env(rendered: Path) -> None:
    assert "digest" in (rendered / "rest.spark-env.sh").read_text(), "the daemons restart when spark-env.sh changes"
    assert "daemon-secrets" not in (rendered / "zookeeper.spark-env.sh").read_text()


def test_daemons_log_under_the_name_of_their_unit(rendered: Path) -> None:
    assert environment(rendered, "zookeeper", RUNTIME_DIRECTORY="/run/spark-master")["SPARK_DAEMON_NAME"] == "spark-master"
    assert environment(rendered, "zookeeper", RUNTIME_DIRECTORY="/run/spark-worker:/run/b")["SPARK_DAEMON_NAME"] == "spark-worker"


def test_sparkd_reads_the_same_file(rendered: Path) -> None:
    """spark-env.sh contains only the paths of secret files. The REST key itself is only in the protected options file."""
    env = environment(rendered, "sparkd")
    given = dict(word.removeprefix("-D").split("=", 1) for word in shlex.split(env["SPARK_DAEMON_JAVA_OPTS"]) if word.startswith("-D"))
    assert given["spark.deploy.zookeeper.dir"] == "/sparkd"
    assert given["spark.sparkd.secretFile"] == "/var/lib/spark/secrets/cluster.secret"
    assert given["spark.sparkd.latchRecord"] == "/run/spark-master/latch.json"
    assert given["spark.master.rest.filters"] == "org.apache.spark.ui.JWSFilter"
    assert "log4j2.configurationFile" not in given
    assert given["spark.deploy.recoveryTimeout"] == "15s"  # sparkd does not block on this timeout, so it is not shortened.
    assert "a2V5" not in env["SPARK_DAEMON_JAVA_OPTS"]
    assert (rendered / "sparkd.opts").read_text() == '"-Dspark.org.apache.spark.ui.JWSFilter.param.secretKey=a2V5"\n'
    assert json.loads((rendered / "sparkd.secret").read_text()) == {"env": False, "defaults": False}


def test_the_heap_of_apaches_daemons_is_none_of_sparkds_business(rendered: Path) -> None:
    """A daemon restarts when spark-env.sh changes. The heap size applies only to a history server that a user starts."""
    assert "512m" not in (rendered / "sparkd.spark-env.sh").read_text() + (rendered / "sparkd.profile.sh").read_text()
    assert "512m" in (rendered / "sparkd.spark-service.sh").read_text()


def test_the_list_of_masters_is_not_in_spark_env(rendered: Path) -> None:
    assert "7077,h2" not in (rendered / "zookeeper.spark-env.sh").read_text(), "a new master must not restart the others"
    assert (rendered / "zookeeper.workers").read_text().splitlines()[1:] == ["h1", "h2", "h3"]


def test_profile_adds_to_the_path_once(rendered: Path) -> None:
    script = f'. {rendered / "zookeeper.profile.sh"}; . {rendered / "zookeeper.profile.sh"}; echo "$PATH"'
    for shell in ("bash", "sh"):
        done = subprocess.run([shell, "-euc", script], env={"PATH": "/my/bin:/usr/bin:/bin"}, capture_output=True, text=True, check=True)
        words = done.stdout.strip().split(":")
        assert words[:3] == ["/my/bin", "/usr/bin", "/bin"]
        assert words[3:6] == ["/opt/spark/current/bin", "/opt/spark/current/sbin", "/opt/scala/current/bin"]
        assert len(words) == len(set(words))


def test_sudoers_name_exactly_the_units_and_verbs(rendered: Path) -> None:
    text = (rendered / "zookeeper.sudoers").read_text()
    rules = [word.strip() for word in text.split("SPARK_HA = ")[1].splitlines()[0].split(",")]
    units = ("spark-master.service", "spark-worker.service", "spark-shuffle.service", "spark-history.service")
    assert rules == [f"/usr/bin/systemctl {verb} {unit}" for unit in units for verb in ("start", "stop", "restart")]
    visudo = shutil.which("visudo") or pytest.skip("sudo is not installed")
    subprocess.run([visudo, "-cf", str(rendered / "zookeeper.sudoers")], check=True, capture_output=True)


@pytest.mark.parametrize(
    ("name", "arguments", "code"),
    [
        ("start-all.sh", ["--help"], 0),
        ("start-slave.sh", ["-h"], 0),
        ("start-master.sh", ["--port", "1"], 2),
        ("stop-shuffle-service.sh", ["--help"], 0),
        ("start-worker.sh", ["spark://a:1", "spark://b:2"], 2),
        ("start-worker.sh", ["http://a"], 2),
        ("spark-service.sh", [], 2),
    ],
)
def test_usage_of_the_sbin_commands(rendered: Path, tmp_path: Path, name: str, arguments: list[str], code: int) -> None:
    script = rendered / "zookeeper.spark-service.sh"
    subprocess.run(["bash", "-n", str(script)], check=True)
    command = tmp_path / name
    command.symlink_to(script)
    done = subprocess.run(["bash", str(command), *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == code, done.stderr
    assert name in done.stdout + done.stderr or name == "spark-service.sh"


def test_only_the_submit_group_can_read_the_secrets_of_a_secure_cluster(rendered: Path) -> None:
    entries = json.loads((rendered / "secure.json").read_text())
    assert "hidden-key" not in str(entries)
    assert not [path for path, entry in entries.items() if "hidden-" in entry.get("content", "")]
    assert {(entry["group"], entry["mode"]) for entry in entries.values() if "secret_content" in entry} == {("spark-submit", "0640")}
    assert "to spark_submit_users" in entries[f"{rendered}/secure/conf/spark-env.sh"]["content"]
    assert "spark-master.service" not in (rendered / "secure.sudoers").read_text()
    subprocess.run(["bash", "-n", rendered / "secure.spark-service.sh"], check=True)


def test_a_master_and_a_worker_get_their_own_keys_from_the_same_files(rendered: Path) -> None:
    root = rendered / "secure"
    files = {
        path: entry.get("content", entry.get("secret_content"))
        for path, entry in json.loads((rendered / "secure.json").read_text()).items()
    }
    files |= {
        f"{root}/{name}": "k" * 44
        for name in ("master/cluster.secret", "master/zookeeper.secret", "master/rest.key", "worker/cluster.secret")
    }
    files[f"{root}/master/users"] = "admin:$2b$04$" + "a" * 53 + ":operator\n"
    for path, content in files.items():
        if path.startswith(f"{root}/") and content:
            Path(path).parent.mkdir(parents=True, exist_ok=True)
            Path(path).touch(0o600)
            Path(path).write_text(content)
    web = Authority(root / "tls", "web-ca")
    master_key, host_key = web.issue("master-web"), web.issue("host-web", client=False)
    zookeeper_key = Authority(root / "tls", "zookeeper-ca").issue("master-zookeeper")
    environ = {"PATH": os.environ["PATH"], "SPARK_CONF_DIR": f"{root}/conf"}

    master = loader.build_master_settings(sources.read_daemon_config("master", [], environ))
    shutil.rmtree(root / "master")
    master_key.unlink()
    worker = loader.build_worker_settings(sources.read_daemon_config("worker", ["--host", "127.0.0.1", "spark://h1:7077"], environ))

    assert not master.apache_workers
    assert (master.policy.silence_timeout_s, master.recovery.short_lease_s) == (5.0, 3.0)
    assert master.policy.silence_restarts_drivers
    assert master.web.tls and worker.web.tls and master.recovery.zookeeper_tls and master.spark_auth
    assert (master.web.tls.key_file, worker.web.tls.key_file, master.recovery.zookeeper_tls.key_file) == (
        master_key,
        host_key,
        zookeeper_key,
    )
    assert master.rest.token_key and master.web.users_file and not master.rest.allowed
    assert master.spark_auth == worker.spark_auth and (master.spark_auth.secret, master.spark_auth.cipher) == ("hidden-" + AWKWARD, "gcm")


def test_all_users_jvms_get_the_default_options_before_the_inventorys_options(rendered):
    defaults = json.loads((rendered / "zookeeper.json").read_text())["/etc/spark/java-opts"]["content"].split()
    assert {"-Djdk.lang.Process.launchMechanism=VFORK", "-XX:Tier4InvocationThreshold=1000000"} <= set(defaults)
    entries = json.loads((rendered / "options.json").read_text())
    for path in ("/etc/spark/java-opts", "/etc/spark/without-secrets/java-opts"):
        assert entries[path]["content"].split() == [*defaults, "-Down=1"]


def test_timeouts_for_a_lost_host_that_have_no_effect_are_omitted(rendered: Path) -> None:
    for case in ("sparkd", "impatient"):
        assert not re.search("silenceTimeout|shortLease", environment(rendered, case)["SPARK_DAEMON_JAVA_OPTS"])


def test_explicit_properties_override_the_default_timeouts_for_a_lost_host(rendered: Path) -> None:
    assert not re.search("silenceTimeout|shortLease", environment(rendered, "overridden")["SPARK_DAEMON_JAVA_OPTS"])
    properties = json.loads((rendered / "overridden.json").read_text())["/etc/spark/spark-defaults.conf"]["content"]
    assert "spark.sparkd.silenceTimeout 9s" in properties.splitlines()
