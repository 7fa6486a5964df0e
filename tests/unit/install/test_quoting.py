"""Users' text keeps its meaning in systemd units, Java properties files and sudoers files."""

import shutil
import subprocess
from pathlib import Path

import pytest

from ansible_collections.spark_ha.standalone.plugins.filter.units import split_secret_jvm_options
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import quoting
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_java_properties


@pytest.mark.parametrize(
    ("word", "quoted"),
    [
        ("/opt/lib/*", "/opt/lib/*"),
        ("gc-%t.log", "gc-%%t.log"),
        ("a b", '"a b"'),
        ("${HOME}", '"$${HOME}"'),
        ('a\\"b', '"a\\\\\\"b"'),
        (";", '";"'),
        ("", '""'),
        ("a\nUser=root", '"a\\x0aUser=root"'),
    ],
)
def test_command_words(word: str, quoted: str) -> None:
    assert quoting.quote_unit_command(["/bin/echo", word]) == f"/bin/echo {quoted}"


def test_environment_does_not_double_dollar_signs() -> None:
    assert quoting.quote_unit_environment({"A": "$x 5%", "B": 1}) == '"A=$x 5%%" B=1'


def test_script_values_are_quoted_for_the_shell_and_for_systemd() -> None:
    assert quoting.quote_unit_script("cat {files} $X", files=["/a", "/5%"]) == "/bin/sh -c 'cat /a /5%% $$X'"
    assert quoting.quote_unit_script("cat {file}", file="/a b") == """/bin/sh -c "cat '/a b'\""""


@pytest.mark.parametrize("value", ["/a\nUser=root", "/a\\"])
def test_a_value_cannot_affect_the_next_line(value: str) -> None:
    with pytest.raises(ValueError, match="systemd unit"):
        quoting.quote_unit_paths([value])


def test_java_properties() -> None:
    assert format_java_properties({"a b": " CN=x\\,y\né😀", "unset": None}) == "a\\ b=\\ CN=x\\\\,y\\n\\u00e9\\ud83d\\ude00\n"


def test_jvm_options_may_span_lines() -> None:
    assert split_secret_jvm_options("-Xss1m \\\n  '-Da=b c'\n-Dd=e\n") == {"public": ["-Xss1m", "-Da=b c", "-Dd=e"], "secret_file": ""}


def test_secret_jvm_options_stay_off_the_command_line() -> None:
    assert split_secret_jvm_options("@/more -Dpassword=x", secret=True) == {"public": ["@/more"], "secret_file": '"-Dpassword=x"\n'}


@pytest.mark.parametrize("name", ["spark", "SPARK", "svc.spark@example.com", "%wheel", "%domain admins"])
def test_sudo_accepts_account_names(tmp_path: Path, name: str) -> None:
    visudo = shutil.which("visudo") or shutil.which("/usr/sbin/visudo") or pytest.skip("sudo is not installed")
    (tmp_path / "rule").write_text(f"{quoting.quote_sudoers_account(name)} ALL=(root) NOPASSWD: /bin/true\n")
    assert subprocess.run([visudo, "-csf", str(tmp_path / "rule")], capture_output=True, check=False).returncode == 0
