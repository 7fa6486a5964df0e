"""A public package never replaces a private package of the same name, unless the user has set an index strategy."""

import hashlib
import json
import shutil

import pytest
from support.daemons.project_jobs import BUILT, MAIN, MINOR, REQUIREMENTS, pyproject
from support.daemons.project_jobs import laptop as laptop
from support.daemons.project_jobs import online as online
from support.project import require_controller_python

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError
from sparkd.client import ClientError
from sparkd.shared import index_conflicts

pytestmark = pytest.mark.extra  # These tests run uv several times each.

CONFLICT = r"rates 9\.0 is on \S+/company, but \S+/private has a different package.*UV_INDEX_STRATEGY=first-index"


@pytest.fixture
def private(laptop):
    """The URL of an index with a private package. The main index has a higher version of that name."""
    laptop.publish("rates", "1.0", index="private")
    laptop.publish("rates", "9.0")
    return f"{laptop.url.replace('//', '//ada:sesame@')}/private"


def assert_conflict(laptop, *options):
    for _ in range(2):  # The cache must not approve the rejected versions.
        with pytest.raises(ClientError, match=CONFLICT) as raised:
            laptop.send(*options)
        assert "sesame" not in str(raised.value)


@pytest.mark.parametrize(
    "text",
    [
        "--extra-index-url PRIVATE\nrates",
        "--extra-index-url PRIVATE\nrates==9.0",
        "--extra-index-url PRIVATE\nshop",
        "-i PRIVATE\n--extra-index-url PUBLIC\nrates",
        "-i PUBLIC/empty\n--extra-index-url PUBLIC\n--extra-index-url PRIVATE\nrates",
    ],
)
def test_a_requirements_file_is_rejected(laptop, private, text):
    laptop.publish("shop", index="private", requires=["rates"])
    laptop.write({"requirements.txt": text.replace("PRIVATE", private).replace("PUBLIC", f"{laptop.url}/company")})
    assert_conflict(laptop)


@pytest.mark.parametrize(
    "files",
    [
        pyproject("rates>1"),
        {"main.py": f'# /// script\n# dependencies = ["rates>1"]\n# ///\n{MAIN["main.py"]}'},
        {"Pipfile.lock": json.dumps({"_meta": {}, "default": {"rates": {"version": "==9.0"}}})},
    ],
    ids=["pyproject", "script", "lock without hashes"],
)
def test_other_dependency_files_are_rejected(laptop, private, monkeypatch, files):
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", private)
    laptop.write(files)
    assert_conflict(laptop)


@pytest.mark.parametrize("tag", ["py3-none-any", "py3-none-win_amd64"])
def test_another_file_of_the_same_version_is_rejected(laptop, private, tag):
    laptop.publish("rates", "9.0", index="private", tag=tag, code="PRIVATE = True")
    laptop.write({"requirements.txt": f"--extra-index-url {private}\nrates"})
    with pytest.raises(ClientError, match="has a different package"):
        laptop.send()


def test_the_remedies_select_the_intended_package(laptop, private, monkeypatch):
    options = (*REQUIREMENTS, "requirements.txt")
    laptop.write({"requirements.txt": f"--extra-index-url {private}\nrates"})
    assert_conflict(laptop, *options)
    for strategy, expected in (("first-index", "1.0"), ("unsafe-best-match", "9.0")):
        monkeypatch.setenv("UV_INDEX_STRATEGY", strategy)
        assert laptop.output(*options) == expected
    monkeypatch.delenv("UV_INDEX_STRATEGY")
    digest = hashlib.sha256(next((laptop.top / "indexes/private/rates").iterdir()).read_bytes()).hexdigest()
    laptop.write({"requirements.txt": f"--extra-index-url {private}\nrates==1.0 --hash=sha256:{digest}"})
    assert laptop.output(*options) == "1.0"


@pytest.mark.parametrize("options", [(), (*REQUIREMENTS, "requirements.txt")], ids=["project", "requirements"])
def test_the_index_of_a_requirements_file_precedes_the_configured_index(laptop, private, monkeypatch, options):
    monkeypatch.setenv("PIP_INDEX_URL", f"{laptop.url}/company")
    laptop.write({"requirements.txt": f"--index-url {private}\nrates"})
    assert laptop.output(*options) == "1.0"


def test_a_missing_pip_configuration_is_rejected(laptop, private, monkeypatch):
    monkeypatch.setenv("PIP_CONFIG_FILE", str(laptop.top / "misspelled.conf"))
    laptop.write({"requirements.txt": "rates"})
    with pytest.raises(ClientError, match=r"PIP_CONFIG_FILE names \S+/misspelled\.conf, which does not exist"):
        laptop.send()


def test_a_private_package_may_hide_a_package_on_pypi(laptop, private, monkeypatch):
    monkeypatch.setattr(index_conflicts, "_PYPI_HOSTS", ("localhost",))
    monkeypatch.setenv("PIP_INDEX_URL", f"{laptop.url.replace('127.0.0.1', 'localhost')}/company")
    laptop.write({"requirements.txt": f"--extra-index-url {private}\nrates<2"})
    assert laptop.output() == "1.0"
    laptop.write({"requirements.txt": f"--extra-index-url {private}\nrates"})
    assert_conflict(laptop)


def test_an_extra_index_in_a_remote_file_takes_precedence(laptop, private):
    laptop.write({"requirements.txt": f"-r {laptop.url}/base.txt", "../indexes/base.txt": f"--extra-index-url {laptop.url}/own\nrates"})
    shutil.copytree(laptop.top / "indexes/private", laptop.top / "indexes/own")
    assert laptop.output() == "1.0"


def test_a_build_requirement_comes_from_the_private_index(laptop, private):
    laptop.publish("backend", "1.0", index="private", code="raise SystemExit('private backend')")
    laptop.publish("backend", "9.0", code="raise SystemExit('public backend')")
    laptop.write(pyproject(more=BUILT.replace("uv_build", "backend")) | {"requirements.txt": f"--extra-index-url {private}"})
    with pytest.raises(ClientError, match="private backend"):
        laptop.send()


def resolve_on_controller(requirement):
    """Return the versions that spark_python_packages would install for a requirement."""
    require_controller_python()
    from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import python_lock

    target = python_lock.Target(MINOR, "x86_64", 2)
    return python_lock.locked_versions(python_lock.resolve_requirements_lock([requirement], [target]), target)


def test_an_index_like_pytorchs_needs_no_setting(laptop, monkeypatch):
    """Such an index has its own builds with local versions, and copies of old public packages."""
    laptop.publish("torch", "2.0")
    laptop.publish("torch", "2.0+cpu", index="whl", requires=["rates", "taxes"])
    laptop.publish("taxes")
    laptop.publish("rates", "1.0", index="whl")
    laptop.mirror("rates", "whl", "company")
    laptop.publish("rates", "2.0")
    laptop.write({"requirements.txt": f"--extra-index-url {laptop.url}/whl\ntorch"})
    laptop.write({"main.py": "import rates, torch; print(torch.VERSION, rates.VERSION)"})
    assert laptop.output() == "2.0+cpu 2.0"
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", f"{laptop.url}/whl")
    assert resolve_on_controller("torch") == {"torch": "2.0+cpu", "rates": "2.0", "taxes": "1.0"}


def test_the_clusters_packages_are_rejected_until_a_strategy_is_set(private, monkeypatch):
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", private)
    with pytest.raises(ArtifactError, match=CONFLICT):
        resolve_on_controller("rates")
    for strategy, expected in (("first-index", "1.0"), ("unsafe-best-match", "9.0")):
        monkeypatch.setenv("UV_INDEX_STRATEGY", strategy)
        assert resolve_on_controller("rates") == {"rates": expected}
