"""`sparkd config` includes the options that site.yml sets in a daemon's systemd unit."""

import json
import os

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.quoting import quote_unit_environment
from sparkd import cli
from sparkd.commands import configuration
from sparkd.config.security_keys import CRYPTO, LAUNCHER, SEPARATE_USERS

SOCKET = "/run/spark-launcher.socket"
PROPERTIES = f"-D{SEPARATE_USERS}=true -D{CRYPTO}=true -Dspark.authenticate=true -Dspark.authenticate.secret={'s' * 32}"


@pytest.fixture
def conf_dir(tmp_path, monkeypatch):
    """The configuration directory of a host with separate users."""
    directory = tmp_path / "conf 100%"
    directory.mkdir()
    (directory / "spark-env.sh").write_text(f'SPARK_DAEMON_JAVA_OPTS="{PROPERTIES} $SPARK_HA_OPTS"\nSPARKD_SECRET={"c" * 32}\n')
    for name in [name for name in os.environ if name.startswith("SPARK")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("SPARK_CONF_DIR", str(directory))
    monkeypatch.setattr(configuration, "UNIT_DIRECTORY", tmp_path)
    return directory


def write_unit(directory, role, conf_dir, options):
    environments = [{"SPARK_HOME": "/opt/spark", "SPARK_CONF_DIR": conf_dir}, {"SPARK_HA_OPTS": options}]
    lines = [f"Environment={quote_unit_environment(environment)}\n" for environment in environments]
    (directory / f"spark-{role}.service").write_text("".join(["[Service]\n", *lines]))


def show_config(role, capsys):
    cli.run(["config", role, "--json"])
    output = json.loads(capsys.readouterr().out)
    return {row["key"]: row["value"] for row in output["keys"]}, output["problems"]


@pytest.mark.parametrize("socket", [SOCKET, "/run/100% of/launcher.socket"])
def test_a_worker_with_separate_users_has_the_launcher_of_its_unit(conf_dir, tmp_path, capsys, socket):
    write_unit(tmp_path, "worker", conf_dir, f'"-D{LAUNCHER}={socket}"')
    values, problems = show_config("worker", capsys)
    assert problems == []
    assert values[LAUNCHER] == socket


def test_a_master_has_the_options_of_its_unit(conf_dir, tmp_path, capsys):
    write_unit(tmp_path, "master", conf_dir, "-Dspark.deploy.defaultCores=7")
    values, _ = show_config("master", capsys)
    assert values["spark.deploy.defaultCores"] == "7"


def test_a_unit_with_another_configuration_directory_is_ignored(conf_dir, tmp_path, capsys):
    write_unit(tmp_path, "worker", conf_dir.parent, f"-D{LAUNCHER}={SOCKET}")
    _, (problem,) = show_config("worker", capsys)
    assert f"needs {LAUNCHER}" in problem
