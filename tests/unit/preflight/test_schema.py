"""The uses of preflight's structures that mypy cannot check: Jinja expressions, optional keys, and producers in other packages."""

import ast
import dataclasses
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, get_args, get_origin, get_type_hints, is_typeddict

import pytest
import yaml
from ansible.errors import AnsibleActionFail
from support.inventories import SPECS
from support.preflight_samples import complete, sample_facts
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils import mounts
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import unit_paths, version_users
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.computed_sizes import SizesResult
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.survey import Conflict
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema import facts, request
from ansible_collections.spark_ha.standalone.plugins.module_utils.status import security_probe
from ansible_collections.spark_ha.standalone.plugins.modules import preflight_host
from ansible_collections.spark_ha.standalone.plugins.plugin_utils import probe_results
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import runtimes, survey
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.schema import results

REGISTERED = {
    "__preflight_inventory": results.InventoryResult,
    "__preflight_inventory_with_facts": results.InventoryResult,
    "__preflight_host": results.HostResult,
    "__preflight_master": results.HostResult,
    "__preflight_excluded": dict[str, list[results.HostResult]],
    "__preflight_verdict": results.VerdictResult,
    "__preflight_sizes": SizesResult,
}
STRUCTURES = {name: value for module in (request, facts, results) for name, value in vars(module).items() if is_typeddict(value)}
#: Matches a variable and the keys after it, as in __preflight_host.facts['ports'].
JINJA_PATH = re.compile(r"""\b(__preflight_\w+)((?:\.\w+\b(?!\()|\[['"]?[\w.-]+['"]?\])*)""")
#: Code that contains one of these names handles preflight's structures.
SCHEMA_NAMES = {*STRUCTURES, "NeedsByHost", "FactsByHost", "ProbesByHost"}
SCHEMA_NAMES |= {name for name, value in vars(probe_results).items() if getattr(value, "__module__", "") == probe_results.__name__}
#: In such code, an expression that contains one of these names is Ansible's data, or text, or a collection with arbitrary keys.
OTHER_DATA = {"ansible_facts", "daemons", "entry", "errors", "fields", "groups", "kinds", "line", "low", "names", "outcome", "registered"}
OTHER_DATA |= {"response", "services", "steps", "task_vars", "variables", "worker"}
PLUGIN_FILES = sorted((ROOT / "plugins").rglob("*.py"))


def jinja_paths() -> Iterator[Any]:
    for directory in ("roles", "playbooks", "templates", "molecule", "."):
        files = ROOT.glob("*") if directory == "." else (ROOT / directory).rglob("*")
        for file in sorted(file for file in files if file.suffix in (".yml", ".j2")):
            text = re.sub(r"register: \w+", "", file.read_text())
            for variable, path in sorted(set(JINJA_PATH.findall(text))):
                yield pytest.param(variable, path, id=f"{file.relative_to(ROOT)}:{variable}{path}")


@pytest.mark.parametrize(("variable", "path"), list(jinja_paths()))
def test_jinja_reads_only_declared_keys(variable: str, path: str) -> None:
    kind = REGISTERED[variable]
    for attribute, subscript in re.findall(r"\.(\w+)|\[(.*?)\]", path):
        key = attribute or subscript.strip("'\"")
        if is_typeddict(kind):
            assert key in get_type_hints(kind), f"{kind.__name__} does not declare {key}"
            kind = get_type_hints(kind)[key]
        else:
            assert get_origin(kind), f"{kind} has no key {key}"
            kind = get_args(kind)[-1]
    assert not is_typeddict(kind), "write the complete path in one expression, so that this test can check it"


def test_the_role_registers_the_variables_that_the_accessors_read() -> None:
    tasks = "".join(file.read_text() for file in (ROOT / "roles/preflight/tasks").glob("*.yml"))
    assert set(re.findall(r"register: (__preflight_\w+)", tasks)) == REGISTERED.keys()
    readers = [file for file in PLUGIN_FILES if "__preflight_" in file.read_text()]
    assert {file.name for file in readers} == {"probe_results.py", "computed_sizes.py"}, "use an accessor of probe_results.py"
    assert set(re.findall(r"__preflight_\w+", "".join(file.read_text() for file in readers))) == REGISTERED.keys()


def unchecked_reads(code: ast.AST) -> Iterator[tuple[str, str]]:
    """Yield the expression and the key of each `expression.get("key")` and `"key" in expression`."""
    for node in ast.walk(code):
        match node:
            case ast.Call(func=ast.Attribute(attr="get", value=expression), args=[ast.Constant(value=str(key)), *_]):
                yield ast.unparse(expression), key
            case ast.Compare(left=ast.Constant(value=str(key)), ops=[ast.In() | ast.NotIn()], comparators=[ast.Name(id=name)]):
                yield name, key


def schema_users(file: Path) -> Iterator[ast.AST]:
    """Yield the functions and the dataclasses that handle preflight's structures."""
    text = file.read_text()
    if "preflight.schema" not in text and "probe_results" not in text:
        return
    for node in ast.walk(ast.parse(text)):
        is_candidate = isinstance(node, ast.FunctionDef) or (isinstance(node, ast.ClassDef) and node.decorator_list)
        if is_candidate and any(isinstance(part, ast.Name) and part.id in SCHEMA_NAMES for part in ast.walk(node)):
            yield node


def is_other_data(expression: str) -> bool:
    names = set(re.findall(r"\w+", expression))
    return bool(names & OTHER_DATA) and not names & SCHEMA_NAMES


def test_python_uses_get_and_in_only_for_optional_keys() -> None:
    allowed = {key for structure in STRUCTURES.values() if structure is not request.ProbeArguments for key in structure.__optional_keys__}
    # The accessors recognize a complete result by these keys, and Ansible stores a loop's results in "results".
    markers = {"profiles", "switch", "results", *REGISTERED}
    wrong = set()
    for file in PLUGIN_FILES:
        known = allowed | markers if file.name == "probe_results.py" else allowed
        for code in schema_users(file):
            for expression, key in unchecked_reads(code):
                if key not in known and key not in SPECS and not is_other_data(expression):
                    wrong.add(f"{file.name}: {key!r} of {expression}")
    assert not wrong, "index a required key, correct an optional key, or add the name of unrelated data to OTHER_DATA"


@pytest.mark.parametrize("name", ["module_utils/install/unit_paths.py", "plugin_utils/install/spark_files.py"])
def test_the_readers_of_cluster_probed_paths_use_declared_keys(name: str) -> None:
    code = ast.parse((ROOT / "plugins" / name).read_text())
    keys = {key for expression, key in unchecked_reads(code) if "probed" in expression}
    assert keys <= get_type_hints(facts.PathLocation).keys()


@pytest.mark.parametrize(
    ("structure", "source"),
    [(request.PathUse, unit_paths.Use), (facts.ForeignConflict, Conflict), (facts.SparkProcess, version_users.User)],
)
def test_a_serialized_dataclass_has_the_declared_keys(structure: Any, source: Any) -> None:
    assert {field.name for field in dataclasses.fields(source)} == get_type_hints(structure).keys()


def test_producers_in_other_packages_return_the_declared_keys(tmp_path: Path) -> None:
    assert runtimes.runtime_requirements({}.get, {}).keys() == request.RuntimesRequest.__required_keys__
    assert survey.parse_survey("spark-ha|complete|1").keys() == facts.SystemSurvey.__required_keys__
    assert (
        mounts.find_path_file_system("/", mounts.mounted_file_systems(tmp_path / "missing"), {}).keys()
        == facts.PathLocation.__required_keys__
    )
    expiry = tmp_path / security_probe.EXPIRY_FILE.relative_to("/")
    expiry.parent.mkdir(parents=True)
    expiry.write_text('{"certificates": [{"path": "a.pem", "not_after": 2, "renew_after": 1}]}')
    assert security_probe.read_certificate_expiries(tmp_path)[0].keys() == facts.InstalledCertificate.__required_keys__


def test_the_module_accepts_and_documents_the_declared_arguments() -> None:
    documented = yaml.safe_load(preflight_host.DOCUMENTATION)["options"].keys() - {"from_inventory", "connect_only", "security_only"}
    assert preflight_host.ARGUMENT_SPEC.keys() == documented == get_type_hints(request.ProbeArguments).keys()


def test_the_module_returns_every_fact_even_if_nothing_is_requested() -> None:
    defaults = {name: option["default"] for name, option in preflight_host.ARGUMENT_SPEC.items()}
    assert preflight_host.collect_host_measurements(defaults).keys() == facts.HostFacts.__required_keys__


@pytest.mark.parametrize(
    "result",
    [
        None,
        {"skipped": True},
        {"changed": False},
        {"failed": True},
        {"dropped": True, "msg": "off"},
        {"survey": {}, "python_pending": True},
    ],
)
def test_the_accessors_recognize_an_absent_or_partial_result(result: dict[str, Any] | None) -> None:
    variables = dict.fromkeys(REGISTERED, result) if result else {}
    assert probe_results.host_facts(variables) is None
    assert probe_results.preflight_verdict_result(variables) is None
    with pytest.raises(AnsibleActionFail, match="has not been validated"):
        probe_results.inventory_validation_result(variables)


def test_the_accessors_return_a_complete_result() -> None:
    planned = complete(results.InventoryResult, {})
    verdict = complete(results.VerdictResult, {})
    variables = {"__preflight_inventory": planned, "__preflight_verdict": verdict, "__preflight_host": {"facts": sample_facts()}}
    assert probe_results.latest_inventory_validation(variables) is planned
    assert probe_results.preflight_verdict_result(variables) is verdict
    assert probe_results.host_facts(variables) == sample_facts()
