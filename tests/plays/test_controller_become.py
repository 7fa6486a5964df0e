"""ansible_become in the inventory never applies to the controller."""

import json
import tarfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml
from playing import ROOT, run


def controller_tasks(node: Any, inherited: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield the name and the variables of each task or block that is delegated to the controller."""
    if isinstance(node, list):
        for child in node:
            yield from controller_tasks(child, inherited)
    elif isinstance(node, dict):
        variables = {**inherited, **(node.get("vars") or {})}
        if node.get("delegate_to") in ("localhost", "127.0.0.1") or "local_action" in node:
            yield node.get("name", ""), variables
        for key in ("tasks", "pre_tasks", "post_tasks", "handlers", "block", "rescue", "always"):
            yield from controller_tasks(node.get(key), variables)


PATTERNS = ("site.yml", "playbooks/**/*.yml", "roles/*/tasks/**/*.yml", "roles/*/handlers/*.yml", "molecule/*/*.yml")
CONTROLLER_TASKS = [
    pytest.param(
        variables,
        id=f"{path.relative_to(ROOT)}: {name}",
    )
    for pattern in PATTERNS
    for path in sorted(ROOT.glob(pattern))
    if "collections" not in path.relative_to(ROOT).parts
    for name, variables in controller_tasks(yaml.load(path.read_text(), yaml.CSafeLoader), {})
]


@pytest.mark.parametrize("variables", CONTROLLER_TASKS)
def test_controller_task_overrides_the_inventory_become(variables: Mapping[str, Any]) -> None:
    assert variables.get("ansible_become", True) is not True, (
        "Add `vars: {ansible_become: false}`. The inventory overrides `become: false`."
    )


def test_spark_is_prepared_without_sudo(tmp_path: Path) -> None:
    (tmp_path / "empty").touch()
    with tarfile.open(tmp_path / "spark.tgz", "w") as archive:
        for name in ("jars/scala-library-2.13.18.jar", "jars/zookeeper-3.9.5.jar", "python/lib/py4j-0.10.9.9-src.zip"):
            archive.add(tmp_path / "empty", f"spark-4.3.0/{name}")
    (tmp_path / "hosts.ini").write_text(
        "[spark_masters]\na\n[all:vars]\nansible_become=true\nansible_become_exe=/bin/false\nspark_source=local\n"
        f"spark_local_file={tmp_path}/spark.tgz\ncluster_cache_dir={tmp_path}/cache\n"
    )
    (tmp_path / "play.json").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "roles": ["spark"]}]))
    code, output = run(tmp_path / "hosts.ini", tmp_path / "play.json", "--tags", "spark_download")
    assert code == 0, output
    assert (tmp_path / "cache/spark-4.3.0.tar").is_file()
