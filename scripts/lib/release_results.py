"""Runs make targets on one commit and records their results. scripts/release-gate and scripts/release-check share this module."""

import json
import os
import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path

from lib.used_files import command_uses_file

ROOT = Path(__file__).resolve().parents[2]
PASSED = "passed"
#: These variables would make a target run fewer tests, or reuse the hosts of another commit.
SELECTORS = ("MAKEFLAGS", "KEEP_LAB", "MOLECULE_DRILLS", "MOLECULE_LONG", "DRILLS", "FUZZ", "INTEROP", "PYTEST_ADDOPTS")


@dataclass(frozen=True)
class Result:
    """The last run of a make command. `ended` is a Unix time."""

    result: str = "not run"
    commit: str = ""
    arguments: list[str] = field(default_factory=list)
    seconds: int = 0
    ended: float = 0


def git_output(*arguments: str) -> str:
    """Return the output of a git command, or an empty string if it fails."""
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False).stdout.strip()


def resolve_commit_hash(name: str, revision: str) -> str:
    """Return the full hash of the commit that a variable or an option names. Raises ValueError."""
    commit = git_output("rev-parse", "--verify", "--quiet", f"{revision}^{{commit}}")
    if not commit:
        raise ValueError(f"{name}={revision} is not a commit of this clone. Correct it, or run git fetch --unshallow.")
    return commit


def previous_release_commit() -> str:
    """Return the abbreviated hash of PREVIOUS_RELEASE. Raises ValueError."""
    if not os.environ.get("PREVIOUS_RELEASE"):
        raise ValueError("PREVIOUS_RELEASE is not set. Start this script with make.")
    return resolve_commit_hash("PREVIOUS_RELEASE", os.environ["PREVIOUS_RELEASE"])[:12]


def require_clean_tree() -> None:
    """Raise ValueError if the working tree differs from the current commit."""
    changes = git_output("status", "--short")
    if changes:
        raise ValueError(f"a result belongs to a commit, but the working tree has changes. Commit or stash them:\n{changes}")


def random_seed_for_commit(commit: str) -> int:
    """Return the first seed for random tests. Each commit gets new seeds, and a repeated run gets the same seeds."""
    return int(commit[:7], 16)


def has_same_inputs(result: Result, commit: str) -> bool:
    """Return whether the files that a result's command uses are identical in the result's commit and in `commit`."""
    if not result.commit:
        return False
    command = ["git", "diff-tree", "-r", "-z", "--name-only", "--no-renames", result.commit, commit, "--"]
    comparison = subprocess.run(command, cwd=ROOT, capture_output=True, check=False)
    if comparison.returncode:  # Git may have pruned the result's commit after a rebase.
        return False
    changed_paths = os.fsdecode(comparison.stdout).split("\0")[:-1]
    return not any(command_uses_file(result.arguments, path) for path in changed_paths)


class Results:
    """A directory with the last result and the log of each named make command."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def read_last_result(self, name: str) -> Result:
        """Return a command's last result. A missing or damaged record counts as "not run"."""
        try:
            return Result(**json.loads((self.directory / f"{name}.json").read_text()))
        except OSError, ValueError, TypeError:
            return Result()

    def run_make_and_record(
        self, name: str, arguments: list[str], commit: str, evaluate_log: Callable[[str], str] = lambda _: PASSED
    ) -> None:
        """Run make, copy its output to the log, and record the result. `evaluate_log` returns the result after an exit code of 0."""
        started = time.time()
        log = self.directory / f"{name}.log"

        def write_result_file(result: str) -> None:
            fields = asdict(Result(result, commit, arguments, round(time.time() - started), time.time()))
            (self.directory / f"{name}.json").write_text(json.dumps(fields) + "\n")

        self.directory.mkdir(parents=True, exist_ok=True)
        write_result_file("interrupted")
        # With CI=true, a missing tool fails a test.
        environment = {key: value for key, value in os.environ.items() if key not in SELECTORS} | {"CI": "true"}
        command = ["bash", "-o", "pipefail", "-c", 'make "$@" 2>&1 | tee -i "$0"', str(log), *arguments]
        process = subprocess.Popen(command, cwd=ROOT, env=environment, stdin=subprocess.DEVNULL)
        try:
            process.wait()
        finally:
            process.wait()  # Ctrl-C also reaches make, which may still be stopping its processes.
        if git_output("status", "--porcelain") or git_output("rev-parse", "HEAD") != commit:
            sys.exit(f"The working tree changed while {name} ran, so its result does not count. Use a separate clone for long runs.")
        write_result_file("failed" if process.returncode else evaluate_log(log.read_text(errors="replace")))

    def print_last_results(self, heading: str, commands: Mapping[str, list[str]]) -> None:
        """Print the last result of each command."""
        print(f"\n{heading:28}{'RESULT':13}{'COMMIT':10}{'SECONDS':9}COMMAND")
        for name, arguments in commands.items():
            last = self.read_last_result(name)
            seconds = str(last.seconds) if last.commit else ""
            print(f"{name:28}{last.result:13}{last.commit[:8]:10}{seconds:9}make {shlex.join(last.arguments or arguments)}")


def run_main_and_exit(main: Callable[[], int]) -> None:
    """Exit with the code that `main` returns, or with 130 after Ctrl-C."""
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("\nInterrupted. Run the same command to continue.", file=sys.stderr)
        sys.exit(130)
