"""The release gate must repeat a stage if a page that its tests read has changed. See scripts/lib/used_files.py."""

import os
import re
import runpy
import subprocess

import pytest
from page_readers import EVERY_PAGE, PageReaders, is_python_file
from support.project import ROOT

USED_FILES = runpy.run_path(str(ROOT / "scripts/lib/used_files.py"))
PAGES_BY_TARGET = USED_FILES["PAGES_BY_TARGET"]
PAGES_BY_LAB_SCENARIO = USED_FILES["PAGES_BY_LAB_SCENARIO"]
SCENARIOS = runpy.run_path(str(ROOT / "scripts/lib/lab_scenarios.py"))["SCENARIOS"]
PAGES = {str(path.relative_to(ROOT)) for pattern in USED_FILES["MANUAL_PATTERNS"] for path in ROOT.glob(pattern)}
REMEDY = "Add the page to scripts/lib/used_files.py, or add a fast test's file to manual_tests in the Makefile."


@pytest.fixture(scope="module")
def readers():
    return PageReaders(ROOT, PAGES)


def python_files_in(command):
    """Return the test files and the Python scripts that a command names, directly or by their directory."""
    files = set()
    for name in re.findall(r"\b(?:tests|scripts)/[\w/.-]+", command):
        files.update((ROOT / name).glob("**/test_*.py"))
        if is_python_file(ROOT / name):
            files.add(ROOT / name)
    return files


def targets_of_ci():
    script = re.sub(r"(?m)^\s*#.*", "", (ROOT / ".ci/run").read_text())
    return " ".join(re.findall(r"\bmake ([a-z][a-z -]*)", script)).split()


def python_files_of_target(target):
    targets = targets_of_ci() if target == "ci" else [target]
    commands = subprocess.check_output(["make", "--dry-run", *targets], cwd=ROOT, env=os.environ | {"MAKEFLAGS": ""}, text=True)
    return python_files_in(commands)


def find_unlisted_pages(readers, files, listed_pages):
    """Return each file and page for which a change to the page would not repeat the file."""
    unlisted = []
    for file in sorted(files - python_files_of_target("manual-tests")):
        unlisted += [(str(file.relative_to(ROOT)), page) for page in readers.pages_read_by(file) - set(listed_pages)]
    return unlisted


@pytest.mark.extra
@pytest.mark.parametrize("target", PAGES_BY_TARGET)
def test_a_target_lists_every_page_that_it_reads(readers, target):
    assert find_unlisted_pages(readers, python_files_of_target(target), PAGES_BY_TARGET[target]) == [], REMEDY


@pytest.mark.extra
@pytest.mark.parametrize("name", PAGES_BY_LAB_SCENARIO)
def test_a_lab_scenario_lists_every_page_that_it_reads(readers, name):
    files = python_files_in(SCENARIOS[name].pytest_arguments)
    assert find_unlisted_pages(readers, files, PAGES_BY_LAB_SCENARIO[name]) == [], REMEDY


@pytest.mark.extra
def test_a_page_without_an_entry_is_reported(readers):
    unlisted = find_unlisted_pages(readers, python_files_of_target("ci"), listed_pages=())
    assert ("tests/integration/spark/test_nightly_recipe.py", "docs/streams.md") in unlisted


@pytest.mark.extra
def test_only_tests_and_their_imports_read_pages(readers):
    """The search cannot determine which tests start a program or a playbook, so these files must not read the manual."""
    imported = {file for test in ROOT.glob("tests/**/test_*.py") for file in readers.with_dependencies(test)}
    programs = {*ROOT.glob("tests/**/*.py"), *ROOT.glob("molecule/**/*.py")} - imported
    assert [path for path in programs if readers.pages_named_in(path)] == []
    patterns = ("molecule/**/*.yml", "tests/**/*.yml", "tests/**/*.sh")
    for path in (path for pattern in patterns for path in ROOT.glob(pattern)):
        code = re.sub(r"(?m)^\s*#.*", "", path.read_text())
        assert not re.search(r"\bdocs/|\.\./\w+\.md\b", code), f"{path} names a page. Read the page in a pytest test instead."


@pytest.mark.parametrize(
    ("source", "pages"),
    [
        ('(ROOT / "docs/jobs.md").read_text()', {"docs/jobs.md"}),
        ('run("sed -n 3p ../README.md")', {"README.md"}),
        ("import guide", {"docs/jobs.md"}),
        ('project.script("tool")', {"docs/jobs.md"}),
        ('from data_servers import block\nblock("Run", "sh", page="jobs.md")', {"docs/data.md", "docs/jobs.md"}),
        ("import data_servers\ndata_servers.recipes()", {"docs/data.md"}),
        ("from data_servers import CACHE", set()),
        ('"""See docs/jobs.md."""', set()),
        ('ROOT / "docs" / name', {EVERY_PAGE}),
        ('ROOT / f"docs/reference/{name}"', {EVERY_PAGE}),
        ('ROOT / f"{name}.md"', {EVERY_PAGE}),
        ('directory.glob("**/*.md")', {EVERY_PAGE}),
        ("shutil.copytree(ROOT, copy)", {EVERY_PAGE}),
    ],
)
def test_the_search_finds_the_pages_of_a_new_test(tmp_path, source, pages):
    files = {
        "scripts/tool": '#!/usr/bin/env python3\nPAGE = "docs/jobs.md"',
        "tests/conftest.py": 'PAGE = "CHANGELOG.md"',
        "tests/support/data_servers.py": 'def block(page="data.md"): return ROOT / "docs" / page',
        "tests/helpers/guide.py": "from sections import TEXT",
        "tests/helpers/sections.py": 'TEXT = read("docs/jobs.md")',
        "tests/lab/test_new.py": source,
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    readers = PageReaders(tmp_path, {"CHANGELOG.md", "README.md", "docs/data.md", "docs/jobs.md", "docs/reference/api.md"})
    assert readers.pages_read_by(tmp_path / "tests/lab/test_new.py") == {"CHANGELOG.md", *pages}


@pytest.mark.parametrize("arguments", [["new-target"], ["lab-test", "SCENARIO=new-scenario"], ["manual-tests"]])
def test_a_command_without_an_entry_uses_the_whole_manual(arguments):
    assert USED_FILES["command_uses_file"](arguments, "docs/jobs.md")


@pytest.mark.parametrize("path", ["site.yml", "docs/site/conf.py", "docs/reference/role-files.yml", "roles/spark/README.md", "new/page.md"])
def test_every_command_uses_the_files_outside_the_manual(path):
    assert USED_FILES["command_uses_file"](["molecule", "SCENARIO=sparkd"], path)
