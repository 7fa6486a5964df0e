"""A check that is written and tested also runs, because rules.py, host_rules.py or another check calls it."""

import ast
import re

from support.project import ROOT


def unused_checks(path, plugin_code):
    tree = ast.parse(path.read_text())
    local_names = {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)}
    for node in tree.body:
        is_check = isinstance(node, ast.FunctionDef) and "[Problem]" in ast.unparse(node.returns)
        if is_check and node.name not in local_names and not re.search(rf"{path.stem}(\.| import .*\b){node.name}\b", plugin_code):
            yield f"{path.stem}.{node.name}"


def test_every_check_is_called():
    plugin_code = "".join(path.read_text() for path in ROOT.glob("plugins/**/*.py"))
    unused = [name for path in ROOT.glob("plugins/plugin_utils/preflight/*.py") for name in unused_checks(path, plugin_code)]
    assert unused == [], "add these checks to `run_inventory_checks` in rules.py or `run_host_checks` in host_rules.py"


def test_an_unlisted_check_is_found(tmp_path):
    (tmp_path / "cores.py").write_text("def listed() -> list[Problem]: ...\ndef forgotten() -> Iterator[Problem]: ...\n")
    assert list(unused_checks(tmp_path / "cores.py", "[*cores.listed(), *other.forgotten()]")) == ["cores.forgotten"]
