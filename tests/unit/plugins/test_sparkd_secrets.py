"""Which secrets a cluster has: its own, an inventory's, or new ones; and what the module reads on a host."""

import base64
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml
from support.project import ROOT, as_ansible

from ansible_collections.spark_ha.standalone.plugins.filter.sparkd_secrets import NAMES, render_rest_keys_file, select_or_generate_secrets

MODULE = as_ansible("sparkd_secrets")


def test_new_ones_are_strong_and_differ() -> None:
    made = select_or_generate_secrets([], {})
    assert set(made) == set(NAMES) and len(set(made.values())) == len(NAMES)
    assert {len(base64.urlsafe_b64decode(value + "=")) for value in made.values()} == {32}
    assert made != select_or_generate_secrets([], {})


def test_what_the_first_host_has_is_kept() -> None:
    known = [{}, {"cluster": "of a master", "rest": "r"}, {"cluster": "of a worker", "zookeeper": "z"}]
    assert select_or_generate_secrets(known, {"cluster": "", "rest": ""}) == {"cluster": "of a master", "rest": "r", "zookeeper": "z"}


def test_given_ones_win_and_rotation_makes_new_ones() -> None:
    known = [{"cluster": "c", "rest": "r", "zookeeper": "z"}]
    assert select_or_generate_secrets(known, {"rest": "mine"})["rest"] == "mine"
    rotated = select_or_generate_secrets(known, {}, ["cluster"])
    assert rotated["cluster"] != "c" and (rotated["rest"], rotated["zookeeper"]) == ("r", "z")


def test_the_module_reads_what_is_there(tmp_path: Path) -> None:
    (tmp_path / "cluster.secret").write_text("abc\n")
    (tmp_path / "rest.key").write_text("\n")
    given = json.dumps({"ANSIBLE_MODULE_ARGS": {"directory": str(tmp_path)}})
    done = subprocess.run([sys.executable, "-c", MODULE], input=given, capture_output=True, text=True, check=False)
    assert json.loads(done.stdout)["secrets"] == {"cluster": "abc"}, done.stderr
    (tmp_path / "rest.key").write_bytes(b"\xff\xff")
    done = subprocess.run([sys.executable, "-c", MODULE], input=given, capture_output=True, text=True, check=False)
    assert "cannot be read as a secret" in json.loads(done.stdout)["msg"]


def read_secrets(**arguments: object) -> Any:
    given = json.dumps({"ANSIBLE_MODULE_ARGS": arguments}, default=str)
    return json.loads(subprocess.run([sys.executable, "-c", MODULE], input=given, capture_output=True, text=True, check=False).stdout)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to other users")
def test_the_module_reads_no_file_that_another_user_could_have_created(tmp_path: Path) -> None:
    directory, link = tmp_path / "secrets", tmp_path / "link"
    directory.mkdir()
    link.symlink_to("secrets")
    for name in ("cluster.secret", "rest.key", "admin.password", "users"):
        (directory / name).write_text("text")
    os.chown(directory / "rest.key", 1, 1)
    (directory / "zookeeper.secret").symlink_to("cluster.secret")
    os.mkfifo(directory / "rest.keys")
    result = read_secrets(directory=link, preferred=tmp_path / "missing", skip_untrusted=True)
    assert result["secrets"] == {"cluster": "text"}
    assert [Path(path).name for path in result["untrusted"]] == ["rest.key", "rest.keys", "zookeeper.secret"]
    assert "does not belong to root" in read_secrets(directory=directory)["msg"]
    os.chown(tmp_path, 1, 1)
    assert read_secrets(directory=directory, skip_untrusted=True)["secrets"] == {"cluster": "text"}
    for path in (link, directory):
        os.lchown(path, 1, 1)
        result = read_secrets(directory=path, skip_untrusted=True)
        assert (result["secrets"], result["untrusted"]) == ({}, [str(path)])


def test_a_replaced_rest_key_is_taken_until_its_end() -> None:
    first = render_rest_keys_file([{}, {}], "k1", 100, 60)
    assert first == "k1\n"
    known = [{"rest": "k1", "rest_keys": "k1"}, {}]
    assert render_rest_keys_file(known, "k1", 500, 60) == "k1\n"
    second = render_rest_keys_file(known, "k2", 1000, 60)
    assert second == "k2\nk1 1060\n"
    # A new master gets what the others have, at any time; a run without a change changes nothing.
    known = [{}, {"rest": "k2", "rest_keys": second.strip()}]
    assert render_rest_keys_file(known, "k2", 9999, 60) == second
    assert render_rest_keys_file(known, "k3", 1010, 60) == "k3\nk2 1070\nk1 1060\n"
    assert render_rest_keys_file(known, "k3", 1060, 60) == "k3\nk2 1120\n"
    assert render_rest_keys_file(known, "k1", 1010, 60) == "k1\nk2 1070\n"


def test_a_rest_key_that_became_known_ends_at_once() -> None:
    known = [{"rest": "k2", "rest_keys": "k2\nk1 1060"}]
    assert render_rest_keys_file(known, "k3", 1000, 0) == "k3\n"
    assert render_rest_keys_file(known, "k2", 1000, 0) == "k2\n", "it became known after the change"


def test_a_change_by_a_version_that_knows_no_list_leaves_no_key_for_ever() -> None:
    assert render_rest_keys_file([{"rest": "k2", "rest_keys": "k1"}], "k2", 1000, 60) == "k2\n"


def test_masters_restart_when_a_key_ends_before_its_time() -> None:
    variables = yaml.safe_load((ROOT / "roles/spark_master/vars/main.yml").read_text())
    assert "cluster_sparkd_rest_keys" in variables["_spark_master_watched"], "they remember whose tokens they took"
