"""Tests of the history server's commands. They use systemd if the unit exists, and spark-daemon.sh otherwise."""

import os
import subprocess
from pathlib import Path
from typing import Any

import jinja2
import pytest
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.filter import java_options


def render(template: str, **values: Any) -> str:
    environment = jinja2.Environment(  # noqa: S701 - the output is not HTML
        loader=jinja2.FileSystemLoader(ROOT / "templates"), undefined=jinja2.StrictUndefined, trim_blocks=True
    )
    environment.filters |= {f"spark_ha.standalone.{name}": each for name, each in java_options.FilterModule().filters().items()}
    environment.filters |= {"quote": lambda text: f"'{text}'", "regex_replace": lambda text, _, new: new + text}
    return environment.get_template(template).render(ansible_managed="x", **values)


@pytest.mark.parametrize("load", ["loaded", "not-found"])
def test_start_command_uses_the_unit_only_if_it_is_installed(tmp_path: Path, load: str) -> None:
    units = {f"cluster_unit_{name}": f"spark-{name}.service" for name in ("master", "worker", "shuffle", "history")}
    values = {"spark_user": "spark", "spark_conf_dir": "/c", "spark_log_dir": "/l", "cluster_tools_dir": "/t", "spark_home": "/s"}
    values["cluster_option"] = {"cluster_secure": False}
    for name in ("bin", "sbin", "path"):
        (tmp_path / name).mkdir()
    programs = {
        "sbin/spark-service.sh": render(
            "sbin/spark-service.sh.j2", spark_daemons="sparkd", computed={"daemon_memory": "1g"}, **values, **units
        ),
        "sbin/spark-daemon.sh": '#!/bin/sh\necho "daemon $*"\n',
        "bin/load-spark-env.sh": 'if [ -z "$SPARK_ENV_LOADED" ]; then export SPARK_ENV_LOADED=1; fi\n',
        "path/systemctl": f"#!/bin/sh\ncase $* in *LoadState*) echo {load} ;; *ActiveState*) echo active ;; *MainPID*) echo 7 ;; esac\n",
    }
    for name, text in programs.items():
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    command = tmp_path / "sbin/start-history-server.sh"
    command.symlink_to("spark-service.sh")
    environ = {"PATH": f"{tmp_path}/path:{os.environ['PATH']}"}
    done = subprocess.run([str(command)], capture_output=True, text=True, check=False, env=environ)
    assert done.returncode == 0, done.stderr
    if load == "loaded":
        assert "spark-history.service is already running as process 7" in done.stdout
    else:
        assert done.stdout == "daemon start org.apache.spark.deploy.history.HistoryServer 1\n"
