"""The uploaded files are those that git does not ignore. SPARKD_IGNORE_SEEDS sets the number of generated rule sets."""

import os
import random

import pytest
from support.daemons.project_jobs import run, tree
from support.random_budget import scale_to_budget

from sparkd.client.projects.errors import BuildError
from sparkd.client.projects.files import select_files

DIRECTORIES = ("", "data/", "data/raw/", "src/", "src/data/", "src/data/src/", "my logs/")
FILES = [directory + name for directory in DIRECTORIES for name in (".key", "key.pem", "a.py", "top.csv", "Export.CSV")] + ["src/raw"]
COMPONENTS = ("*", "*", "**", "**", "data", "data", "src", "raw", "my logs", ".key", "*.pem", "*.py", "*.csv", "[a-d]*", "[!s]*", "???")
IGNORE_FILES = (".git/info/exclude", ".gitignore", "data/.gitignore", "src/.gitignore", "src/data/.gitignore")


@pytest.fixture
def root(tmp_path, monkeypatch):
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    run("git", "init", tree(tmp_path / "project", dict.fromkeys(FILES, "")))
    return tmp_path / "project"


def selected(root, is_project):
    return {name for name in select_files(root, print, is_project=is_project).paths if not name.endswith("/")}


def listed_by_git(root):
    return set(run("git", "ls-files", "-z", "-co", "--exclude-standard", cwd=root).split("\0")[:-1])


def generate_pattern(rng):
    components = rng.choices(COMPONENTS, k=rng.choice((1, 1, 2, 2, 3)))
    return rng.choice(("", "!")) + rng.choice(("", "", "/")) + "/".join(components) + rng.choice(("", "", "/", " ", "/\r"))


def test_generated_rules_select_the_same_files_as_git(root):
    for seed in range(int(os.environ.get("SPARKD_IGNORE_SEEDS", scale_to_budget(60)))):
        rng = random.Random(seed)  # noqa: S311
        rules = {name: "".join(f"{generate_pattern(rng)}\n" for _ in range(rng.randrange(5))) for name in IGNORE_FILES}
        tree(root, rules | {".git/config": f"[core]\nignorecase = {seed % 3 == 0}\n"})
        expected = listed_by_git(root)
        assert selected(root, is_project=True) == expected, (seed, rules)
        assert selected(root, is_project=False) == expected, (seed, rules)


@pytest.mark.parametrize(
    ("rules", "uploaded", "ignored"),
    [
        ({".gitignore": ".key\n*.pem\ndata/", "src/.gitignore": "!data/"}, "src/data/a.py", "src/data/.key"),
        ({"../config/git/ignore": "*.pem", ".gitignore": "data/\n!src/data/"}, "src/data/a.py", "src/data/key.pem"),
        ({".gitignore": "data/**\n!data/top.csv"}, "data/top.csv", "data/a.py"),
        ({".gitignore": "*\n!*/\n!*.py"}, "src/data/a.py", "src/.key"),
    ],
)
def test_exceptions_apply_with_and_without_git(root, monkeypatch, rules, uploaded, ignored):
    expected = listed_by_git(tree(root, rules))
    assert uploaded in expected and ignored not in expected
    assert selected(root, is_project=True) == expected
    monkeypatch.setenv("PATH", "")
    assert selected(root, is_project=True) == expected


@pytest.mark.filterwarnings("ignore:Possible nested set")
def test_git_evaluates_the_patterns_that_pathspec_does_not_support(root):
    tree(root, {".gitignore": "[[:upper:]]*"})
    assert selected(root / "data/raw", is_project=True) == {".key", "key.pem", "a.py", "top.csv"}


@pytest.mark.parametrize("is_project", [True, False])
def test_sparkdignore_includes_a_whole_directory_except_for_its_own_exclusions(root, is_project):
    tree(root, {".gitignore": "data/\n*.csv", ".sparkdignore": ".key\t", "src/.sparkdignore": "!data/"})
    assert selected(root, is_project) & {"src/data/top.csv", "src/data/.key", "src/top.csv", "data/a.py"} == {"src/data/top.csv"}


@pytest.mark.parametrize("pattern", ["data/", "raw", "data/raw/**", "*"])
def test_a_project_that_its_repository_ignores_is_uploaded(root, pattern):
    tree(root, {".gitignore": pattern, "data/raw/.gitignore": ".*\n*.pem"})
    assert selected(root / "data/raw", is_project=True) == {"a.py", "top.csv", "Export.CSV"}


def test_links_submodules_and_empty_directories_are_uploaded_without_ignored_files(root, tmp_path):
    library = tree(tmp_path / "library", {"tracked.log": ""})
    run("sh", "-c", "git init && git add . && git -c user.name=a -c user.email=a@example.org commit -m first", cwd=library)
    run("git", "-c", "protocol.file.allow=always", "submodule", "add", library, "lib/submodule", cwd=root)
    run("git", "init", root / "lib/nested")
    (root / "lib/link").symlink_to(tree(tmp_path / "shared", {"new.py": ""}))
    expected = {"lib/", "lib/empty/", "lib/submodule/tracked.log"}
    for name in ("submodule", "nested", "link"):
        tree(root / "lib" / name, {"new.py": "", ".key": ""})
        expected |= {f"lib/{name}/", f"lib/{name}/new.py"}
    tree(root, {".gitignore": ".key\n*.log", "lib/empty/old.log": ""})
    assert {name for name in select_files(root, print, is_project=True).paths if name.startswith("lib/")} == expected


def test_a_submodule_whose_git_directory_was_deleted_is_uploaded(root):
    library = tree(root / "vendor", {"lib/a.py": ""})
    run("sh", "-c", "git init && git add . && git -c user.name=a -c user.email=a@example.org commit -m first", cwd=library)
    run("sh", "-c", "git add vendor && rm -rf vendor/.git", cwd=root)
    tree(root, {".gitignore": ".key", "vendor/lib/.key": ""})
    assert "vendor/lib/a.py" in selected(root, is_project=True)
    assert selected(library, is_project=True) == {"lib/a.py"}
    assert selected(library / "lib", is_project=True) == {"a.py"}


def test_the_outer_ignore_rules_apply_in_a_git_hook(root, monkeypatch):
    tree(root, {".gitignore": ".key\n*.pem"})
    monkeypatch.setenv("GIT_DIR", str(root / ".git"))
    assert selected(root / "data/raw", is_project=True) == {"a.py", "top.csv", "Export.CSV"}


def test_an_exception_in_sparkdignore_does_not_upload_ignored_directories_outside_a_repository(tmp_path):
    rules = {".gitignore": "private/\n*.csv", ".sparkdignore": "!a.csv"}
    tree(tmp_path, rules | dict.fromkeys(("a.csv", "private/key.pem", "private/deep/key.pem"), ""))
    assert selected(tmp_path, is_project=True) - set(rules) == {"a.csv"}


def test_a_failure_of_git_is_an_error_with_its_message(root):
    tree(root, {".git/index": "damaged"})
    with pytest.raises(BuildError, match=r"(?s)`git ls-files` failed.*fatal: .*index"):
        selected(root, is_project=True)
    assert selected(root, is_project=False) == set(FILES)


def test_a_project_behind_a_link_that_leaves_the_repository_is_uploaded(root, tmp_path):
    (root / "link").symlink_to(tree(tmp_path / "outside", {"a.py": ""}))
    assert selected(root / "link", is_project=True) == {"a.py"}
