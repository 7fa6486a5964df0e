"""site.yml prints the restart command when a key that Apache's running daemons read has changed."""

import json
from pathlib import Path

import pytest
from playing import ROOT, run
from support.inventories import SMALL_CLUSTER
from support.preflight_samples import sample_facts


@pytest.mark.parametrize("has_digest", [True, False])
def test_a_changed_digest_causes_a_warning_but_the_first_digest_does_not(tmp_path: Path, has_digest: bool) -> None:
    if has_digest:
        (tmp_path / ".master-defaults").touch()
    (tmp_path / "action_plugins").symlink_to(ROOT / "tests/plays/action_plugins")
    load = {"ansible.builtin.import_role": {"name": "spark", "tasks_from": "prune", "rolespec_validate": False}, "tags": ["never"]}
    dump = {"dump_spark_files": {"dest": f"{tmp_path}/files.json"}, "vars": {"role_path": f"{ROOT}/roles/spark"}}
    (tmp_path / "play.json").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [load, dump]}]))
    host = {
        **SMALL_CLUSTER,
        **{"ansible_connection": "local", "java_home": "/java", "spark_daemons": "apache", "spark_conf_dir": str(tmp_path)},
        "__preflight_host": {"facts": sample_facts(daemons={"spark-master.service": "apache"})},
    }
    (tmp_path / "hosts.json").write_text(json.dumps({"spark_masters": {"hosts": {"a": host}}}))
    code, output = run(tmp_path / "hosts.json", tmp_path / "play.json")
    assert code == 0 and ("restart.yml" in output) == has_digest, output
