"""Programs that were written for an earlier release keep working, as docs/reference/python-api.md promises."""

import subprocess
import sys

import pytest
from project import ROOT
from released_signatures import SNAPSHOT, compatible, current, violations

COLLECTION = "ansible_collections.spark_ha.standalone"
WITH_ANSIBLE = "from ansible.plugins.loader import init_plugin_loader; init_plugin_loader()\n"
#: These names cannot work with the current code. The changelog gives the reasons.
REMOVED = {
    "sparkd.coordination.memory": ["MemoryEnsemble", "MemoryEngine"],
    "sparkd.core.claims": ["Claim", "Claims"],
    "sparkd.core.lending": ["withholding_queues", "denied_by"],
    "sparkd.core.victims": ["Candidate", "Site", "Placement", "Planner"],
    "sparkd.processes.launch": ["refuse_resources"],
}


def python(program):
    result = subprocess.run([sys.executable, "-"], input=program, cwd=ROOT / "daemons", capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    return result.stdout


def imports(package, prefix=""):
    rows = [line.split() for line in (ROOT / "tests/unit/released-names.txt").read_text().splitlines() if line.startswith(package)]
    assert rows
    kept = {module: [name for name in names if name not in REMOVED.get(module, ())] for module, *names in rows}
    kept.pop("sparkd.coordination.memory", None)  # This is the only module path that was removed.
    return "".join(f"from {prefix}{module} import {', '.join(names or ['__doc__'])}\n" for module, names in kept.items())


def test_released_names_are_importable():
    collection = imports("plugins", f"{COLLECTION}.") + imports("sparkd.config", f"{COLLECTION}.plugins.module_utils.")
    collection += imports("latchkeeper", f"{COLLECTION}.plugins.module_utils.")
    python(imports("sparkd") + imports("latchkeeper") + WITH_ANSIBLE + collection)


def test_public_modules_keep_their_released_signatures():
    assert list(violations(SNAPSHOT.read_text().splitlines())) == []


@pytest.mark.parametrize("name", ["sparkd.up:UpError", "sparkd.client:Client.submit", "sparkd.up:LocalCluster.master_url"])
def test_the_removal_of_a_recorded_name_is_reported(monkeypatch, name):
    recorded = set(current())
    monkeypatch.delattr(name.replace(":", "."))
    (message,) = violations(recorded)
    assert message.startswith(name)


@pytest.mark.parametrize("now", ["(a, b=, new=, *, c=)", "(a, b=, *, new=, c=)", "(a=, b=, c=)", "(a, b=, *more, c=, **options)"])
def test_additions_to_a_signature_are_compatible(now):
    assert compatible("(a, b=, *, c=)", now)


@pytest.mark.parametrize(
    "now",
    [
        pytest.param("(a, b=)", id="removed"),
        pytest.param("(x, b=, *, c=)", id="renamed"),
        pytest.param("(b=, a=, *, c=)", id="reordered"),
        pytest.param("(a, new=, b=, *, c=)", id="inserted"),
        pytest.param("(a, b, *, c=)", id="default removed"),
        pytest.param("(a, b=, *, c=, new)", id="new and required"),
        pytest.param("(a, *, b=, c=)", id="keyword-only"),
        pytest.param("(a, /, b=, *, c=)", id="positional-only"),
        pytest.param("", id="not callable"),
    ],
)
def test_other_changes_of_a_signature_are_incompatible(now):
    assert not compatible("(a, b=, *, c=)", now)


def test_a_former_path_is_the_same_module_as_the_current_path():
    python("import sparkd.clock, sparkd.util.clock as new; assert sparkd.clock is new and new.__spec__.name == 'sparkd.util.clock'")


def test_unknown_names_still_fail():
    python("import sparkd.config, sparkd.core.state as s; assert not hasattr(sparkd.config, 'typo') and not hasattr(s, 'typo')")


@pytest.mark.parametrize(
    ("statement", "unwanted"), [("from sparkd.config import keys", "sparkd.config.loader"), ("import sparkd.fence", "kazoo")]
)
def test_packages_forward_former_names_lazily(statement, unwanted):
    assert unwanted not in python(f"import sys; {statement}; print(*sys.modules)").split()
