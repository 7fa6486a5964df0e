"""Decides which files a stage of the release gate or a weekly part uses.

A command uses every file of the repository, with one exception: a command in the tables below uses only the listed pages of the manual.
Other checks of the manual in such a command do not count, because the stage `manual` repeats them.
tests/unit/scripts/test_used_files.py compares the tables with the tests.
"""

from pathlib import PurePosixPath

MANUAL_PATTERNS = ("*.md", "docs/**/*.md", "docs/images/*")

#: Both `ci` and `gate-tests` collect all playbook and integration tests, and some of these tests read their page during collection.
_PLAYBOOK_AND_INTEGRATION_PAGES = (
    "README.md",
    "docs/check-results-of-0.7.md",
    "docs/data.md",
    "docs/jobs.md",
    "docs/native-engine.md",
    "docs/pipeline.md",
    "docs/reference/compared-keys.md",
    "docs/streams.md",
    "docs/tutorial.md",
    "docs/upgrade-notes.md",
)
#: The pages that the tests of each make target read.
PAGES_BY_TARGET: dict[str, tuple[str, ...]] = {
    "ci": _PLAYBOOK_AND_INTEGRATION_PAGES,
    "differential": (),
    "drills": (),
    "fuzz": (),
    "gate-tests": _PLAYBOOK_AND_INTEGRATION_PAGES,
    "interop": ("docs/data.md", "docs/jobs.md", "docs/reference/compared-keys.md"),
    "molecule": (),
    "native-differential": (),
    "new-seeds": (),
    "simulations": (),
}
#: The pages that the tests of each scenario of `make lab-test` read.
PAGES_BY_LAB_SCENARIO: dict[str, tuple[str, ...]] = {
    "changing-hosts": ("docs/hosts.md",),
    "connectors": ("README.md", "docs/backup.md", "docs/data.md", "docs/reference/connectors.md", "docs/spark-connect.md"),
    "damaged-hosts": (),
    "drills-recommended": (),
    "example-upgrade": ("CHANGELOG.md",),
    "faults": (),
    "host-loss": (),
    "keycloak": ("docs/single-sign-on.md",),
    "lost-writes": (),
    "native-engine": (),
    "pipeline-soak": (),
    "running-work": (),
    "unattended": (),
    "versions": (),
}


def is_in_manual(path: str) -> bool:
    """Return whether a path in the repository is a page or an image of the manual."""
    return any(PurePosixPath(path).full_match(pattern) for pattern in MANUAL_PATTERNS)


def command_uses_file(make_arguments: list[str], path: str) -> bool:
    """Return whether a change to a file can affect the result of a make command."""
    target = make_arguments[0]
    if target == "lab-test":
        scenario = make_arguments[1].removeprefix("SCENARIO=")
        pages = PAGES_BY_LAB_SCENARIO.get(scenario)
    else:
        pages = PAGES_BY_TARGET.get(target)
    return pages is None or path in pages or not is_in_manual(path)
