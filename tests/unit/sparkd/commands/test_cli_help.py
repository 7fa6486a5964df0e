"""The help is grouped, and a mistyped command or option gets a suggestion."""

from __future__ import annotations

import contextlib
import re

import pytest

from sparkd import cli

Captured = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def _no_colors(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHON_COLORS", "0")


def output(capsys: Captured, *argv: str) -> str:
    with contextlib.suppress(SystemExit):
        cli.run(argv)
    return capsys.readouterr().out


def sections(text: str) -> dict[str, list[str]]:
    """Return the commands or options below each heading."""
    return {heading: re.findall(r"(?m)^  ([\w-]+)", body) for heading, body in re.findall(r"(?m)^(\w.*):\n((?:  .*\n)+)", text)}


def test_commands_are_grouped_and_jobs_come_first(capsys: Captured) -> None:
    groups = sections(output(capsys, "help"))
    assert list(groups) == ["jobs", "cluster", "access", "daemons", "backup and repair"]
    assert [name for names in groups.values() for name in names] == list(cli.COMMANDS)


def test_submit_has_short_usage_forms_and_grouped_options(capsys: Captured) -> None:
    text = output(capsys, "submit", "--help")
    assert [form.endswith("ARGS]") for form in text.partition("\n\n")[0].splitlines()] == [True] * 4
    groups = sections(text)
    assert groups["options"] == ["-h", "--json"], "add the new option to a group"
    assert "--supervise" in groups["streams and scheduled jobs"]


@pytest.mark.parametrize("name", cli.COMMANDS)
def test_help_takes_a_command(name: str, capsys: Captured) -> None:
    assert output(capsys, "help", name) == output(capsys, name, "--help")


def test_help_for_an_unknown_command_lists_the_commands(capsys: Captured) -> None:
    assert cli.run(["help", "sumbit"]) == 0
    assert capsys.readouterr() == (f"{cli.format_usage()}\n", "sparkd: unknown command 'sumbit'; did you mean `sparkd submit`?\n")


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("sumbit", "did you mean `sparkd submit`?"),
        ("LSIT", "did you mean `sparkd list`?"),
        ("jobs", "did you mean `sparkd list jobs`?"),
        ("version", "did you mean `sparkd --version`?"),
        ("--master x list", "put options after the command"),
        ("submit --folow -- true", "did you mean --follow instead of --folow?"),
        ("submit --executor_memory=2g --py a.py", "did you mean --executor-memory instead of --executor_memory?"),
        ("submit --dry --py a.py", "did you mean --dry-run instead"),
        ("submit --py a.py --input x", "--help); put the program's arguments after --"),
        ("submit --num-executors 2 --py a.py", "use --total-executor-cores"),
        ("submit --py a.py --num-executors=2", "use --total-executor-cores"),
        ("list --json --usr ada", "did you mean --user instead"),
        ("status driver-1 -wait", "did you mean --wait instead"),
        ("fetch driver-1 out --overwite", "did you mean --overwrite instead"),
        ("status driver-1 -- --wiat", "(see sparkd status --help)\n"),
    ],
)
def test_a_mistyped_name_gets_a_suggestion(line: str, message: str, capsys: Captured) -> None:
    assert cli.run(line.split()) == 2
    printed = capsys.readouterr()
    assert printed.out == ""
    assert message in printed.err
