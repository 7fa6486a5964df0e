"""Tests commands that read or write ZooKeeper directly while no master is running."""

import json

import pytest

from sparkd import cli
from sparkd.localcluster.spec import free_ports

pytestmark = pytest.mark.lease


@pytest.fixture
def where(tmp_path, zookeeper):
    def properties(url):
        path = tmp_path / "properties"
        path.write_text(
            f"spark.deploy.recoveryMode ZOOKEEPER\nspark.deploy.zookeeper.url {url}\nspark.deploy.zookeeper.dir /{tmp_path.name}\n"
            f"spark.sparkd.stateDir {tmp_path}/state\n"
        )
        return ["--properties-file", str(path)]

    return properties


def test_epoch_carry_is_visible_to_other_commands(where, zookeeper, tmp_path, capsys):
    here = where(zookeeper.connect)
    assert cli.run(["epoch", "carry", "--cluster-id", "a", "--above", "7", *here]) == 0
    capsys.readouterr()
    assert cli.run(["epoch", "show", "--json", *here]) == 0
    assert json.loads(capsys.readouterr().out) == {"mode": "ZOOKEEPER", "cluster_id": "a", "number": 7, "led": False}
    assert cli.run(["epoch", "carry", "--cluster-id", "b", "--above", "7", *here]) == 1
    assert "belongs to cluster a" in capsys.readouterr().err
    assert cli.run(["records", "export", str(tmp_path / "saved"), *here]) == 0
    assert cli.run(["state", "--store", *here]) == 0
    assert "cluster a," in capsys.readouterr().out


def test_an_unreachable_zookeeper_is_reported(where, capsys):
    nowhere = where(f"127.0.0.1:{free_ports(1)[0]}")
    assert cli.run(["epoch", "show", "--patience", "1s", *nowhere]) == 1
    assert "did not respond within 1 s" in capsys.readouterr().err
