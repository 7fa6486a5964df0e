"""A client bundle's env.sh warns about a Java that cannot load sparkd-writes.jar."""

import shlex
import shutil
import subprocess
from pathlib import Path

import jinja2
import pytest
from support.project import ROOT


class Client:
    """A bundle, and a PATH that has no Java."""

    def __init__(self, root: Path, shell: str) -> None:
        self.root = root
        self.shell = shell
        (root / "bin").mkdir()
        for program in ("dirname", "readlink", "sed"):
            (root / "bin" / program).symlink_to(str(shutil.which(program)))
        engine = jinja2.Environment(loader=jinja2.FileSystemLoader(ROOT / "templates/client"), trim_blocks=True)  # noqa: S701
        engine.filters["quote"] = shlex.quote
        script = engine.get_template("env.sh.j2").render(computed={"files": ["sparkd-writes.jar"]}, cluster_packages_dir="/packages")
        (root / "env.sh").write_text(script)
        (root / ".spark-ha-client").touch()

    def install_java(self, name: str, version: str, has_release_file: bool = True, command: str = "bin/java") -> Path:
        """Write a fake JDK whose command records its start, and return its directory."""
        home = self.root / name
        java = home / command
        java.parent.mkdir(parents=True)
        banner = f'Picked up JAVA_TOOL_OPTIONS: -Xmx1g\nopenjdk version "{version}" 2024-01-16'
        java.write_text(f"#!/bin/sh\n: > {self.root}/started\necho '{banner}' >&2\n")
        java.chmod(0o755)
        if has_release_file:
            (home / "release").write_text(f'JAVA_VERSION="{version}"\nJAVA_VERSION_DATE="2024-01-16"\n')
        return home

    def source(self, **variables: str) -> str:
        """Source env.sh, and return its warnings. The shell must continue with the jar on the class path, and keep its variables."""
        script = 'version=mine; . ./env.sh; echo "$version $SPARK_DIST_CLASSPATH"'
        environment = {"PATH": f"{self.root}/bin", **variables}
        done = subprocess.run([self.shell, "-euc", script], cwd=self.root, env=environment, capture_output=True, text=True, check=True)
        assert done.stdout == f"mine {self.root}/sparkd-writes.jar\n"
        return done.stderr


@pytest.fixture(params=["sh", "bash", "zsh"])
def client(request: pytest.FixtureRequest, tmp_path: Path) -> Client:
    shell = shutil.which(request.param)
    if not shell:
        pytest.skip(f"{request.param} is not installed")
    return Client(tmp_path, shell)


@pytest.mark.parametrize("has_release_file", [True, False])
@pytest.mark.parametrize(("version", "is_old"), [("1.8.0_392", True), ("11.0.21", True), ("16", True), ("17.0.9", False), ("26-ea", False)])
def test_only_an_old_java_causes_a_warning(client: Client, version: str, is_old: bool, has_release_file: bool) -> None:
    home = client.install_java("my jdk", version, has_release_file)
    warning = client.source(JAVA_HOME=str(home))
    assert bool(warning) == is_old
    assert (client.root / "started").exists() != has_release_file
    if is_old:
        assert f"{home}/bin/java (from JAVA_HOME) is Java {version}," in warning
        assert "Install Java 17, and set JAVA_HOME" in warning


def test_java_home_takes_precedence_over_the_path(client: Client) -> None:
    old = client.install_java("old", "1.8.0_392", command="jre/bin/java")
    (client.root / "bin/java").symlink_to(old / "jre/bin/java")
    assert f"{client.root}/bin/java (from PATH) is Java 1.8.0_392," in client.source(JAVA_HOME="")
    assert client.source(JAVA_HOME=str(client.install_java("new", "21.0.1"))) == ""
    assert not (client.root / "started").exists()


def test_a_missing_or_broken_java_causes_no_output(client: Client) -> None:
    assert client.source() == ""
    assert client.source(JAVA_HOME=f"{client.root}/missing") == ""
    (client.root / "bin/java").write_text("#!/bin/sh\necho 'No Java is selected' >&2; exit 1\n")
    (client.root / "bin/java").chmod(0o755)
    assert client.source() == ""
