"""Tests of the version number and of the repository URL that scripts/release publishes."""

import re
import subprocess
import tomllib
from pathlib import Path

import pytest
import yaml
from support import project
from support.project import ROOT

from sparkd import cli

script = project.script("release")


def test_collection_and_sparkd_have_the_same_version(capsys: pytest.CaptureFixture[str]) -> None:
    # Galaxy requires semantic versions, which separate a suffix such as dev0 with a hyphen.
    version = yaml.safe_load((ROOT / "galaxy.yml").read_text())["version"].replace("-", ".")
    for path in ("pyproject.toml", "daemons/sparkd/pyproject.toml"):
        assert tomllib.loads((ROOT / path).read_text())["project"]["version"] == version, path
    assert re.findall(r"(?m)^## (\d\S*)", (ROOT / "CHANGELOG.md").read_text())[0] == version
    assert cli.run(["--version"]) == 0
    assert capsys.readouterr().out == f"sparkd {version}\n"


@pytest.mark.parametrize(
    ("location", "url"),
    [
        ("https://example.org/team/project.git", "https://example.org/team/project"),
        ("https://example.org:8443/project/", "https://example.org:8443/project"),
        ("git@github.com:team/project.git", "https://github.com/team/project"),
        ("ssh://git@gitlab.com/team/group/project.git", "https://gitlab.com/team/group/project"),
    ],
)
def test_remote_is_converted_to_a_web_url(location: str, url: str) -> None:
    assert script.find_repository_url(location) == url


@pytest.mark.parametrize(
    "location",
    [
        "/srv/private/project.git",
        "../private",
        "file:///srv/private",
        "git@example.org:private.git",
        "https://user:private@example.org/project",
        "https://private@example.org/project",
        "https://example.org/project?token=private",
        "https://example.org/project\nprivate: true",
        "https:///private",
        "https://[private",
    ],
)
def test_local_paths_and_credentials_are_rejected_without_printing_them(location: str) -> None:
    with pytest.raises(SystemExit, match="make release REPOSITORY=") as error:
        script.find_repository_url(location)
    assert "private" not in str(error.value)


def test_repository_defaults_to_the_git_remote(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(script, "ROOT", tmp_path)
    subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)
    with pytest.raises(SystemExit, match="no git remote named origin"):
        script.find_repository_url("")
    subprocess.run(["git", "remote", "add", "origin", "/srv/project"], cwd=tmp_path, check=True)
    with pytest.raises(SystemExit, match="origin is not an http or https URL"):
        script.find_repository_url("")
    subprocess.run(["git", "remote", "set-url", "origin", "https://example.org/project.git"], cwd=tmp_path, check=True)
    assert script.find_repository_url("") == "https://example.org/project"
