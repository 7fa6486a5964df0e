"""Reading spark-env.sh, Java options, properties files and secret files."""

from __future__ import annotations

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.project import require_controller_python

from sparkd.config import files


def env_file(folder: Path, text: str) -> dict[str, str]:
    (folder / "spark-env.sh").write_text(text)
    return {"SPARK_CONF_DIR": str(folder), "PATH": "/usr/bin:/bin"}


def test_spark_env_is_sourced_and_exported(tmp_path: Path) -> None:
    environ = env_file(
        tmp_path,
        "echo noise\nA=1\nexport B='two words'\nC=$A$B\nD=${D:-default}\nE=$'line\\nline'\nf() { :; }\n"
        "[ -w /nowhere ] || unset GONE\nfalse\n",
    )
    found = files.load_spark_env({**environ, "D": "given", "GONE": "x"})
    assert (found["A"], found["B"], found["C"], found["D"], found["E"]) == ("1", "two words", "1two words", "given", "line\nline")
    assert "GONE" not in found
    assert found["SPARK_ENV_LOADED"] == "1"


def test_spark_env_is_read_once_and_may_be_absent(tmp_path: Path) -> None:
    environ = env_file(tmp_path, "A=1\n")
    assert "A" not in files.load_spark_env({**environ, "SPARK_ENV_LOADED": "1"})
    (tmp_path / "spark-env.sh").unlink()
    assert files.load_spark_env(environ) == environ
    assert files.load_spark_env({}) == {}


def test_conf_dir_defaults_to_spark_home(tmp_path: Path) -> None:
    (tmp_path / "conf").mkdir()
    env_file(tmp_path / "conf", "A=1\n")
    assert files.load_spark_env({"SPARK_HOME": str(tmp_path), "PATH": "/usr/bin:/bin"})["A"] == "1"


@pytest.mark.parametrize(("text", "why"), [("if true; then\n", "syntax error"), ("echo sorry >&2; exit 4\n", "sorry")])
def test_failing_spark_env_is_an_error(tmp_path: Path, text: str, why: str) -> None:
    with pytest.raises(files.FileProblem, match=rf"spark-env\.sh failed .*{why}"):
        files.load_spark_env(env_file(tmp_path, text))


def test_output_of_a_successful_spark_env_is_reported(tmp_path: Path) -> None:
    reported: list[str] = []
    found = files.load_spark_env(env_file(tmp_path, "exprot A=1\nB=2\necho careful >&2\n"), told=reported.append)
    assert found["B"] == "2"
    path = next(tmp_path.rglob("spark-env.sh"))
    assert reported == [f"{path}: line 1: exprot: command not found", f"{path} printed: careful"]


def test_syntax_error_in_spark_env_includes_the_bash_message(tmp_path: Path) -> None:
    with pytest.raises(files.FileProblem, match=r"line 2: syntax error near unexpected token `done'; .*line 2: `done'"):
        files.load_spark_env(env_file(tmp_path, "A=1\ndone\n"))


def test_hanging_spark_env_times_out(tmp_path: Path) -> None:
    with pytest.raises(files.FileProblem, match=r"timed out after 0\.3 s"):
        files.load_spark_env(env_file(tmp_path, "sleep 60\n"), timeout_s=0.3)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("-Da=1 -Db=2", ["-Da=1", "-Db=2"]),
        ("  -Da='x y'  \"-Db=p q\" ", ["-Da=x y", "-Db=p q"]),
        (r"-Da=\"q\" 'b\c' \ d", ['-Da="q"', r"b\c", " d"]),
        ("'' \"\"", ["", ""]),
        ("", []),
        ("a'b'c\"d\"", ["abcd"]),
    ],
)
def test_options_are_split_as_the_launcher_does(text: str, expected: list[str]) -> None:
    assert files.split_launcher_options(text) == expected


@pytest.mark.parametrize("text", ["'a", '"a', "a\\"])
def test_unterminated_options_are_rejected(text: str) -> None:
    with pytest.raises(files.FileProblem, match="OPTS cannot be read"):
        files.parse_java_options(text, "OPTS")


def test_argument_files_are_read_as_java_reads_them(tmp_path: Path) -> None:
    path = tmp_path / "daemon-secrets.opts"
    path.write_text('# comment\n"-Dspark.a=p\\"q\\\\r\\ts"\n-Dspark.b=\'x y\'   -Xmx1g\n"-Dspark.c=one\\\n   two"\n')
    properties, others = files.parse_java_options(f"-Dspark.d=1 @{path} @@literal -XX:+UseG1GC", "OPTS")
    where = f"{path} (named in OPTS)"
    assert properties == {
        "spark.d": ("1", "OPTS"),
        "spark.a": ('p"q\\r\ts', where),
        "spark.b": ("x y", where),
        "spark.c": ("onetwo", where),
    }
    assert others == ["-Xmx1g", "@@literal", "-XX:+UseG1GC"]


def test_argument_file_written_by_the_role_round_trips(tmp_path: Path) -> None:
    require_controller_python()
    from ansible_collections.spark_ha.standalone.plugins.filter.java_options import format_property_argument_file

    value = "a\"b\\c\nd\te f#'g"
    path = tmp_path / "opts"
    path.write_text(format_property_argument_file({"spark.secret": value, "spark.flag": True}))
    found, _ = files.parse_java_options(f"@{path}", "OPTS")
    assert found["spark.secret"][0] == value
    assert found["spark.flag"][0] == "true"


def test_missing_argument_file_is_named_in_the_error(tmp_path: Path) -> None:
    with pytest.raises(
        files.FileProblem, match=r"SPARK_DAEMON_JAVA_OPTS refers to an unusable argument file: .*/gone cannot be read: No such file"
    ):
        files.parse_java_options(f"@{tmp_path}/gone", "SPARK_DAEMON_JAVA_OPTS")


def test_properties_files() -> None:
    text = (
        "# c\n! c\n\nspark.a 1\nspark.b=2\nspark.c : 3\nspark.d\t x y \nspark.e = on\\\n   e\nspark.f \\u0041\\tB\n"
        "spark\\ g=h\nempty\nspark.p=C:\\\\x\\\\\nspark.a 9\r\nlast=\\"
    )
    assert files.parse_properties(text) == {
        **{"spark.a": "9", "spark.b": "2", "spark.c": "3", "spark.d": "x y", "spark.e": "one", "spark.f": "A\tB"},
        **{"spark g": "h", "empty": "", "spark.p": "C:\\x\\", "last": ""},
    }
    with pytest.raises(ValueError, match="line 2"):
        files.parse_properties("a=b\nc=\\u00zz\n")


@given(st.text(max_size=200))
def test_parsers_handle_arbitrary_text(text: str) -> None:
    for read in (files.parse_properties, files.split_launcher_options, files.split_argument_file):
        try:
            read(text)
        except ValueError as refusal:
            assert str(refusal)


def test_secret_file_must_be_private_and_long_enough(tmp_path: Path) -> None:
    path = tmp_path / "secret"
    path.write_text("  0123456789abcdef\n")
    path.chmod(0o640)
    assert files.read_secret(path) == b"0123456789abcdef"
    path.chmod(0o644)
    with pytest.raises(files.FileProblem, match="chmod 0640"):
        files.read_secret(path)
    path.chmod(0o600)
    path.write_text("short")
    with pytest.raises(files.FileProblem, match="at least 16"):
        files.read_secret(path)
    with pytest.raises(files.FileProblem, match="cannot be read"):
        files.read_secret(tmp_path / "gone")
    with pytest.raises(files.FileProblem):
        files.read_secret(tmp_path)


def test_oversized_or_binary_file_is_handled(tmp_path: Path) -> None:
    path = tmp_path / "file"
    path.write_bytes(b"x" * (files.FILE_LIMIT + 1))
    with pytest.raises(files.FileProblem, match="larger"):
        files.read_config_text(path)


def test_files_with_windows_encoding_are_read(tmp_path: Path) -> None:
    path = tmp_path / "file"
    path.write_bytes("\ufeffspark.worker.timeout 30s\r\nspark.a \u00e9\r\n".encode())
    assert files.parse_properties(files.read_config_text(path)) == {"spark.worker.timeout": "30s", "spark.a": "\u00e9"}


def test_properties_in_utf_16_are_rejected_because_spark_cannot_read_them(tmp_path: Path) -> None:
    path = tmp_path / "file"
    path.write_text("spark.a 1", encoding="utf-16-le")
    with pytest.raises(ValueError, match="line 1: the line is not UTF-8"):
        files.parse_properties(files.read_config_text(path))


def test_a_private_file_is_decoded_by_its_byte_order_mark(tmp_path: Path) -> None:
    path = tmp_path / "file"
    path.touch(0o600)
    path.write_text("\ufefffür\r\n", encoding="utf-16-be")
    assert files.read_private_text(path) == "für\n"
    path.write_text("für", encoding="cp1252")
    with pytest.raises(files.FileProblem, match=f"{path} is not UTF-8 text"):
        files.read_private_text(path)


def test_latin_1_is_allowed_in_comments_but_not_in_values(tmp_path: Path) -> None:
    path = tmp_path / "file"
    path.write_bytes(b"# f\xfcr alle\nspark.worker.timeout 30s\n")
    assert files.parse_properties(files.read_config_text(path)) == {"spark.worker.timeout": "30s"}
    path.write_bytes(b"spark.a 1\nspark.b f\xfcr\n")
    with pytest.raises(ValueError, match="line 2: the line is not UTF-8"):
        files.parse_properties(files.read_config_text(path))


@pytest.mark.parametrize(("text", "why"), [(b"A=1\r\n", "Windows line endings"), (b"\xef\xbb\xbfA=1\n", "byte-order mark")])
def test_spark_env_that_bash_would_misread_is_rejected(tmp_path: Path, text: bytes, why: str) -> None:
    (tmp_path / "spark-env.sh").write_bytes(text)
    with pytest.raises(files.FileProblem, match=why):
        files.load_spark_env({"SPARK_CONF_DIR": str(tmp_path), "PATH": "/usr/bin:/bin"})


def test_properties_keep_escaped_line_breaks_and_join_surrogate_pairs() -> None:
    assert files.parse_properties("a \\r\\n \nb \\ud83d\\ude00\n") == {"a": "\r\n", "b": "\U0001f600"}
    with pytest.raises(ValueError, match=r"line 1: .*surrogate"):
        files.parse_properties("a \\ud83d")
