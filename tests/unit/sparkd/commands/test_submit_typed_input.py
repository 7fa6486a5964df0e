"""`sparkd submit` reads a typed file as its author means it, or rejects the file with its line and without its secrets."""

import json
import os
import re
import subprocess
import sys
import tracemalloc

import pytest
from support.daemons.cli_masters import Masters
from support.daemons.project_jobs import PROJECT, tree
from support.daemons.project_jobs import laptop as laptop
from support.daemons.project_jobs import online as online

from sparkd import cli
from sparkd.client import ClientError
from sparkd.commands.common import UsageError
from sparkd.commands.submit.env_files import merge_variables_into_job
from sparkd.config.files import FileProblem
from sparkd.config.precedence import Properties
from sparkd.core.events import SubmitDriver
from sparkd.http.descriptions import parse_description

ENV_FILE = ("--working-dir", ".", "--env-file", "app.env", "--py", "main.py")


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("B=${BUCKET}/hush", "the variable BUCKET is not set"),
        ('B="${BUCKET:?hush}"', "the variable BUCKET is not set"),
        ("B=${EMPTY:?hush}", "the variable EMPTY is empty"),
        ("B=${EMPTY:-${BUCKET}}", "the variable BUCKET is not set"),
        ("B=pa${hush}word", "a variable in the value is not set"),
        ("B=$BUCKET/hush", "a variable in the value is not set"),
        ("B=hush_$BUCKET", "a variable in the value is not set"),
        ("B=${A/hush/x}", "only $NAME"),
        ("B=${hush", "only $NAME"),
        ("B=$(cat hush)", "only $NAME"),
        ("hushCCCC", "expected NAME=VALUE"),
        ("hushCC==", "expected NAME=VALUE"),
        ("hush+/C=", "expected NAME=VALUE"),
        ("HOST:hush.example.org", "expected NAME=VALUE"),
        ("B\N{ZERO WIDTH SPACE}=hush", "expected NAME=VALUE"),
        ("B=\N{LEFT DOUBLE QUOTATION MARK}hush\N{RIGHT DOUBLE QUOTATION MARK}", "the value starts with a typographic quote"),
        pytest.param("B=" + "$A" * 40_000, "the value is longer than", id="long"),
    ],
)
def test_an_env_file_is_rejected_with_its_line(laptop, monkeypatch, line, message):
    monkeypatch.delenv("BUCKET", raising=False)
    laptop.write({"app.env": f"A=hush\nEMPTY=\n\n# a comment\n{line}\n"})
    with pytest.raises(UsageError, match=re.escape(f"app.env, line 5: {message}")) as raised:
        laptop.send(*ENV_FILE)
    assert "hush" not in str(raised.value)


@pytest.mark.parametrize("reference", ["${A}", "${NONE:-${A}${A}}"])
def test_a_long_value_is_rejected_before_it_is_built(tmp_path, reference):
    length, count = 50_000, 2_000
    path = tree(tmp_path, {"app.env": f"A={'x' * length}\nB={reference * count}\n"}) / "app.env"
    tracemalloc.start()
    try:
        with pytest.raises(UsageError, match="line 2: the value is longer than"):
            merge_variables_into_job([str(path)], {}, Properties())
        peak_bytes = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak_bytes < length * count / 10


def test_an_env_file_is_expanded_as_in_a_shell(laptop):
    references = ["${NONE-x}", "${EMPTY-x}", "${EMPTY:-x}", "${EMPTY}", "${A:?no}", "${EMPTY?no}", "${NONE:-${A}/$A}", "${NONE:-}"]
    laptop.write({"app.env": f'A=1\nEMPTY=\nB="{",".join(references)}"\n'})
    laptop.send(*ENV_FILE)
    expected = subprocess.check_output(["sh", "-c", '. ./app.env; printf %s "$B"'], text=True)
    assert laptop.described["environment"]["B"] == expected == "x,,x,,1,,1/1,"


def test_a_skipped_variable_needs_no_valid_value(laptop, monkeypatch):
    monkeypatch.setenv("JAVA_HOME", "/shell")
    lines = "export JAVA_HOME=$(/usr/libexec/java_home)\nexport PATH=$NO_SUCH_HOME/bin:$PATH\nA=1\n"
    laptop.write({"app.env": lines})
    laptop.send(*ENV_FILE)
    assert laptop.described["environment"]["A"] == "1" and "Skipping PATH, JAVA_HOME" in laptop.notices
    laptop.write({"app.env": lines + "B=${JAVA_HOME}/lib\n"})
    with pytest.raises(UsageError, match="line 4: the variable JAVA_HOME is not set"):
        laptop.send(*ENV_FILE)


def test_the_environment_is_not_read_again_for_each_line(laptop, monkeypatch):
    reads = []
    read = type(os.environ).__getitem__
    monkeypatch.setenv("COUNTED", "1")
    monkeypatch.setattr(type(os.environ), "__getitem__", lambda environ, name: reads.append(name) or read(environ, name))
    counts = []
    for lines in (1, 100):
        laptop.write({"app.env": "".join(f"K{number}=v\n" for number in range(lines))})
        reads.clear()
        laptop.send(*ENV_FILE)
        counts.append(reads.count("COUNTED"))
    assert counts[0] == counts[1]


@pytest.mark.parametrize("name", [".gitignore", ".sparkdignore"])
def test_an_ignore_pattern_can_escape_a_dot(laptop, name):
    laptop.write({name: "\\.secret\n*\\.pem\n", ".secret": "", "key.pem": ""})
    laptop.send()
    assert "no effect" not in laptop.notices
    assert not (laptop.job / ".secret").exists() and not (laptop.job / "key.pem").exists()


@pytest.mark.parametrize("line", ["./key.pem", "key.pem  # secret", "data\\raw\\", "data\\*.csv", "conf\\.key", '"key.pem"', "  key.pem"])
def test_an_ignore_pattern_without_effect_is_reported_with_its_line(laptop, line):
    valid = "\\#name\nname\\ \n\\!name\na \\#1\n  # a comment\n"
    laptop.write({".gitignore": f"{valid}{line}\n"})
    laptop.send()
    assert re.findall(r"\.gitignore, line (\d+): the pattern has no effect", laptop.notices) == ["6"]
    laptop.write({".sparkdignore": f"{valid}{line}\n"})
    with pytest.raises(ClientError, match=r"\.sparkdignore, line 6: the pattern has no effect"):
        laptop.send()


@pytest.mark.parametrize("name", [".gitignore", ".sparkdignore"])
@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16", "cp1252"])
def test_a_line_that_was_appended_in_another_encoding_is_rejected(laptop, name, encoding):
    laptop.write({name: b"*.log\r\n" + "clé.pem\r\n".encode(encoding)})
    with pytest.raises(ClientError, match=rf"{name} is not UTF-8 text.* line 2\."):
        laptop.send()


@pytest.mark.parametrize("line", ["spark.password\xa0hush", "spark.password\xa0= hush", "\xa0spark.password hush"])
def test_a_no_break_space_in_a_property_name_is_rejected(laptop, line):
    laptop.write({"job.properties": f"spark.app.name a\xa0b\n{line}\n"})
    with pytest.raises(FileProblem, match=r"job\.properties: line 2: the name has the invisible character U\+00A0") as raised:
        laptop.send("--properties-file", "job.properties", "--py", "main.py")
    assert "hush" not in str(raised.value)


def write_large_file(path):
    with path.open("wb") as file:
        file.truncate(33 << 20)
    path.chmod(0o600)


@pytest.mark.parametrize("option", ["--env-file", "--token-file", "--ca-file", "--properties-file"])
def test_the_file_of_an_option_has_a_size_limit(tmp_path, capsys, option):
    write_large_file(tmp_path / "large")
    with Masters(1) as masters:
        assert cli.run(["submit", "--masters", masters.text, "--patience=0", option, str(tmp_path / "large"), "--py", "file:/job.py"]) == 2
    assert "large is larger than" in capsys.readouterr().err


@pytest.mark.parametrize("name", ["requirements.txt", "pyproject.toml", "main.py", ".gitignore", ".python-version", "../pip.conf", "../ca"])
def test_the_files_of_a_project_have_a_size_limit(laptop, monkeypatch, name):
    laptop.publish("rates")
    laptop.write({"requirements.txt": "rates", "../pip.conf": "", "../ca": ""})
    monkeypatch.setenv("PIP_CONFIG_FILE", str(laptop.top / "pip.conf"))
    monkeypatch.setenv("PIP_INDEX_URL", f"{laptop.url}/company")
    monkeypatch.setenv("PIP_CERT", str(laptop.top / "ca"))
    write_large_file(laptop.root / name)
    with pytest.raises(ClientError, match=f"{name.removeprefix('..')} is larger than"):
        laptop.send(*PROJECT, "--py", "main.py")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_token_file_can_have_a_byte_order_mark(tmp_path, encoding):
    path = tree(tmp_path, {"token": "a.b.c\r\n".encode(encoding)}) / "token"
    path.chmod(0o600)
    with Masters(1) as masters:
        assert cli.run(["submit", "--masters", masters.text, "--token-file", str(path), "--", "true"]) == 0


def test_only_a_new_job_has_a_limit_for_its_name(capsys):
    with Masters(1) as masters:
        assert cli.run(["submit", "--masters", masters.text, "--name", "x" * 1000, "--", "true"]) == 0
        assert cli.run(["submit", "--masters", masters.text, "--name", "x" * 1001, "--", "true"]) == 1
        assert len(masters[0].submitted) == 1
    assert "1001 characters; use at most 1000" in capsys.readouterr().err
    # The leader parses a stored schedule with this function before each run.
    assert len(parse_description({"kind": "command", "argv": ["true"], "name": "x" * 5000}).name) == 5000


@pytest.mark.parametrize("value", ["1h30m", "9" * 400], ids=["two units", "400 digits"])
def test_an_invalid_duration_is_a_usage_error(capsys, value):
    assert cli.run(["submit", "--timeout", value, "--dry-run", "--", "true"]) == 2
    assert "expected a whole number and a unit" in capsys.readouterr().err


def test_a_dry_run_escapes_the_characters_that_the_locale_lacks(tmp_path):
    tree(tmp_path, {"job.properties": "spark.app.name café"})
    environment = os.environ | {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0", "SPARK_CONF_DIR": str(tmp_path)}
    with Masters(1) as masters:
        command = [sys.executable, "-m", "sparkd.cli", "submit", "--masters", masters.text, "--dry-run", "--py", "file:/job.py"]
        command += ["--properties-file", str(tmp_path / "job.properties")]
        assert rb"spark.app.name=caf\xe9" in subprocess.check_output(command, env=environment)
        printed = json.loads(subprocess.check_output([*command, "--json"], env=environment))
    assert printed["properties"]["spark.app.name"]["value"] == "café"


@pytest.mark.parametrize(
    ("command", "named"),
    [
        (b"submit --name caf\xe9 -- true", r"argument 3 (caf\xe9)"),
        (b"submit -- echo caf\xe9", r"argument 4 (caf\xe9)"),
        (b"status caf\xe9", r"argument 2 (caf\xe9)"),
        (b"submit --env DB=hush\xe9 -- true", "argument 3 (DB=...)"),
        (b"submit --env=DB=hush\xe9 -- true", "argument 2 (--env=...)"),
        (b"submit -- load --password hush\xe9", "argument 5 ((redacted))"),
    ],
)
def test_an_argument_in_another_encoding_is_named(capsys, command, named):
    name, *arguments = command.decode(errors="surrogateescape").split()
    with Masters(1) as masters, pytest.MonkeyPatch.context() as patch:
        patch.setenv("SPARKD_MASTERS", masters.text)
        assert cli.run([name, *arguments]) == 2
    assert capsys.readouterr().err.startswith(f"sparkd {name}: {named} is not valid UTF-8")


def test_a_copied_variable_in_another_encoding_is_named(capsys, monkeypatch):
    monkeypatch.setitem(os.environb, b"CITY", b"Z\xfcrich")
    assert cli.run(["submit", "--dry-run", "--env", "CITY", "--", "true"]) == 2
    assert "the value of the variable CITY is not valid UTF-8" in capsys.readouterr().err


def test_a_long_main_class_is_truncated_in_lists(capsys):
    with Masters(1) as masters:
        masters[0].handle(SubmitDriver(0, parse_description({"kind": "jvm", "main_class": "C" * 200_000})))
        assert cli.run(["list", "--masters", masters.text]) == 0
    assert max(map(len, re.findall("C+", capsys.readouterr().out))) == 200
