"""sparkd's archives: the lock file, reproducibility, and an entry point that imports only from its own directory."""

import hashlib
import io
import subprocess
import sys
import tarfile
import tomllib
import zipfile
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import sparkd_tree
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.sparkd_tree import (
    MACHINES,
    PYTHONS,
    Pin,
    Target,
    TreeError,
)

PACKAGE = ROOT / "daemons" / "sparkd"
TARGET = Target("3.11", "x86_64")
RUNNING = "{}.{}".format(*sys.version_info)


def wheel(path: Path, **files: str) -> Path:
    with zipfile.ZipFile(path, "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return path


def test_the_lock_file_pins_the_packages_dependencies() -> None:
    pins = {pin.name: pin for pin in sparkd_tree.parse_lock((PACKAGE / "requirements.lock").read_text())}
    for text in tomllib.loads((PACKAGE / "pyproject.toml").read_text())["project"]["dependencies"]:
        wanted = Requirement(text)
        assert wanted.specifier.contains(pins[wanted.name].version), f"{wanted}: run scripts/sparkd-lock"
    # A package with native code has one wheel per target.
    assert len(pins["aiohttp"].digests) == len(PYTHONS) * len(MACHINES)


def test_lock_files_round_trip() -> None:
    wheels = {"a_b-1.0-py3-none-any.whl": "1" * 64, "c-2-cp311-cp311-x.whl": "2" * 64, "c-2-cp312-cp312-x.whl": "3" * 64}
    text = sparkd_tree.format_lock(wheels, "# head")
    assert sparkd_tree.parse_lock(text) == [Pin("a-b", "1.0", frozenset({"1" * 64})), Pin("c", "2", frozenset({"2" * 64, "3" * 64}))]
    with pytest.raises(TreeError, match="two versions, 1 and 2"):
        sparkd_tree.format_lock({"c-1-x.whl": "1" * 64, "c-2-x.whl": "2" * 64}, "")


@pytest.mark.parametrize(
    "line", ["aiohttp", "aiohttp==1", "aiohttp>=1 --hash=sha256:" + "1" * 64, "aiohttp==1 --hash=md5:12", "-r other.txt"]
)
def test_a_lock_file_without_digests_is_rejected(line: str) -> None:
    with pytest.raises(TreeError, match="needs name==version and --hash"):
        sparkd_tree.parse_lock(line)


def test_targets() -> None:
    assert str(Target.parse_target("3.13-aarch64")) == "3.13-aarch64"
    assert "--python-version=3.11.0" in TARGET.pip_options() and "--platform=manylinux2014_x86_64" in TARGET.pip_options()
    for wrong in ("3.9-x86_64", "3.11-riscv64", "3.11", ""):
        with pytest.raises(TreeError, match="no pinned wheels"):
            Target.parse_target(wrong)


def test_the_wheels_must_match_the_pins_exactly() -> None:
    pins = [Pin("a", "1", frozenset({"1" * 64})), Pin("b", "2", frozenset({"2" * 64, "3" * 64}))]
    sparkd_tree.verify_pinned_wheels(TARGET, pins, {"a.whl": "1" * 64, "b.whl": "3" * 64})
    with pytest.raises(TreeError, match=r"damaged or not in the lock file: x\.whl"):
        sparkd_tree.verify_pinned_wheels(TARGET, pins, {"a.whl": "1" * 64, "x.whl": "9" * 64})
    with pytest.raises(TreeError, match=r"no wheel of b was found for 3\.11-x86_64"):
        sparkd_tree.verify_pinned_wheels(TARGET, pins, {"a.whl": "1" * 64})


def test_the_archive_is_reproducible_and_its_command_is_isolated(tmp_path: Path) -> None:
    code = "import sys, other\ndef entry():\n    print(other.WORD, *sys.argv[1:])\n    return 3\n"
    own = sparkd_tree.read_wheel_files(
        wheel(
            tmp_path / "sparkd-1-py3-none-any.whl",
            **{
                "sparkd/__init__.py": "",
                "sparkd/cli.py": code,
                "sparkd-1.dist-info/entry_points.txt": "[console_scripts]\nsparkd = sparkd.cli:entry\n",
                "sparkd-1.dist-info/RECORD": "",
            },
        )
    )
    other = sparkd_tree.read_wheel_files(
        wheel(tmp_path / "other-1-py3-none-any.whl", **{"other.py": "WORD = 'hello'\n", "other/tests/x.py": ""})
    )
    entry = sparkd_tree.find_entry_point(own, "sparkd")
    target = Target(RUNNING, "x86_64")
    tree = sparkd_tree.pack_archive(target, "1", entry, [own, other], sys.executable)
    assert tree == sparkd_tree.pack_archive(target, "1", entry, [other, own], sys.executable)
    assert tree.sha256 == hashlib.sha256(tree.content).hexdigest()
    with tarfile.open(fileobj=io.BytesIO(tree.content)) as tar:
        assert not [name for name in tar.getnames() if "RECORD" in name or "tests" in name]
        tar.extraction_filter = getattr(tarfile, "data_filter", None)
        tar.extractall(tmp_path / "tree")
    command = tmp_path / "tree" / "bin" / "sparkd"
    done = subprocess.run([str(command), "world"], capture_output=True, text=True, check=False, env={"PYTHONPATH": "/nonexistent"})
    assert (done.returncode, done.stdout) == (3, "hello world\n"), done.stderr


def test_the_command_asks_for_site_yml_after_a_change_of_python():
    installed = next(version for version in sparkd_tree.PYTHONS if version != RUNNING)
    tree = sparkd_tree.pack_archive(Target(installed, "x86_64"), "1", ("missing", "main"), [], sys.executable)
    with tarfile.open(fileobj=io.BytesIO(tree.content)) as tar:
        script = tar.extractfile("bin/sparkd").read()
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True)
    assert done.returncode == 1
    assert done.stderr == f"sparkd was installed for Python {installed}, but this host now has {RUNNING}. Run site.yml.\n"


def test_invalid_wheels_are_rejected(tmp_path: Path) -> None:
    with pytest.raises(TreeError, match=r"two wheels contain different versions of a\.py"):
        sparkd_tree.pack_archive(TARGET, "1", ("a", "b"), [{"a.py": b"1"}, {"a.py": b"2"}], "/usr/bin/python3")
    with pytest.raises(TreeError, match="no command sparkd"):
        sparkd_tree.find_entry_point({"x.dist-info/entry_points.txt": b"[console_scripts]\nother = a:b\n"}, "sparkd")
    with pytest.raises(TreeError, match="points outside"):
        sparkd_tree.read_wheel_files(wheel(tmp_path / "w.whl", **{"../evil.py": ""}))
    (tmp_path / "broken.whl").write_bytes(b"no zip")
    with pytest.raises(TreeError, match="is damaged"):
        sparkd_tree.read_wheel_files(tmp_path / "broken.whl")
    with pytest.raises(TreeError, match=r"omits new/thing\.py"):
        sparkd_tree.verify_wheel_is_complete({"new/thing.py": b"", "README": b""}, {"sparkd/cli.py": b""}, "sparkd")


def test_pyproject_lists_all_subpackages() -> None:
    """A directory that pyproject.toml omits would be missing on the hosts."""
    listed = set(tomllib.loads((PACKAGE / "pyproject.toml").read_text())["tool"]["setuptools"]["packages"])
    there = {".".join(("sparkd", *path.parent.relative_to(PACKAGE).parts)) for path in PACKAGE.rglob("__init__.py")}
    assert listed == {name for name in there if "egg-info" not in name}


def test_source_files_exclude_build_products(tmp_path: Path) -> None:
    for name in ("a.py", "core/b.py", "core/__pycache__/b.pyc", "build/lib/a.py", "x.egg-info/PKG-INFO", ".hidden"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(name)
    found = sparkd_tree.read_source_files(tmp_path)
    assert list(found) == ["a.py", "core/b.py"]
    assert sparkd_tree.source_digest(found) != sparkd_tree.source_digest({**found, "a.py": b"other"})
