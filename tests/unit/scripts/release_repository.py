"""A git repository with the release scripts and a Makefile that only imitates the tests."""

import os
import shutil
import subprocess
import sys

from support.project import ROOT

GIT = "git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false"


def create_repository(directory, makefile):
    shutil.copytree(ROOT / "scripts", directory / "scripts")
    (directory / "collections").symlink_to(ROOT / "collections")
    (directory / "Makefile").write_text(makefile)
    (directory / ".gitignore").write_text("reports\n__pycache__\n")
    subprocess.run(["sh", "-c", f"git init -q && git add . && {GIT} commit -qm first"], cwd=directory, check=True)


def commit(repository, *options):
    subprocess.run([*GIT.split(), "commit", "-q", "--allow-empty", *options], cwd=repository, check=True)
    return subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=repository, text=True)[:8]


def commit_change(repository, path):
    """Add a line to a file, which may be new, and return the abbreviated hash of the commit."""
    (repository / path).parent.mkdir(parents=True, exist_ok=True)
    with (repository / path).open("a") as file:
        file.write("changed\n")
    subprocess.run(["git", "add", path], cwd=repository, check=True)
    return commit(repository, "-m", f"Change {path}")


def run_script(script, arguments, variables):
    """Return the exit code, and the targets that printed "ran TARGET"."""
    environment = {**os.environ, "MAKEFLAGS": "", "PREVIOUS_RELEASE": "HEAD", **variables}
    command = [sys.executable, script, *arguments.split()]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, start_new_session=True)
    print(done.stdout, done.stderr)
    return done.returncode, [line.removeprefix("ran ") for line in done.stdout.splitlines() if line.startswith("ran ")]
