"""Names, command lines, records, errors and logs contain no secret, and no login or query string of a URL."""

from __future__ import annotations

import asyncio
import http.server
import shlex
import ssl
import threading
import time
import timeit
import tracemalloc
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from support.certificates import Authority

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import artifacts
from ansible_collections.spark_ha.standalone.plugins.module_utils.services import excerpt
from sparkd import cli
from sparkd.client import submit_defaults
from sparkd.commands.submit import command as submit
from sparkd.config import files
from sparkd.config.sources import read_daemon_config
from sparkd.coordination.inspect import redact_secrets
from sparkd.core import codec
from sparkd.core.entities import Driver
from sparkd.core.values import ApplicationDescription, DriverDescription
from sparkd.http.ui.formatting import format_redacted_command
from sparkd.processes.launching import launch
from sparkd.processes.launching.fetch import FetchError, fetch
from sparkd.shared import secret_keys

URLS = [
    "https://h/job.py?sv=2024&sig=hidden/hidden",
    "https://ada:hidden@h/job.py?hidden",
    "https://ada:hidden@hidden@h/job.py",
    "https://ada:hidden/hidden@h/job.py",
]


@pytest.mark.parametrize("url", URLS)
def test_submit_names_a_driver_after_the_file(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    class Client:
        def submit(self, described: dict, *_: object) -> str:
            assert described["name"] == described["properties"]["spark.app.name"] == "job.py" and described["resource"] == url
            return "driver-1"

    monkeypatch.setattr(submit, "create_client", lambda _: Client())
    assert cli.run(["submit", "--py", url]) == 0


def test_names_from_other_clients_and_stored_records_lose_the_query() -> None:
    stored = codec.encode(DriverDescription("python")) | {"name": "job.py?sv=2024&sig=hidden"}
    assert codec.decode(DriverDescription, stored).name == ApplicationDescription("job.py?sig=hidden").name == "job.py"
    assert DriverDescription("python", "why? ask ada@example.org").name == "why? ask ada@example.org"


@pytest.mark.parametrize("url", [*URLS, "https://h:8443/job.py?to=a@b&sig=hidden"])
def test_a_driver_is_shown_without_secrets(url: str) -> None:
    arguments = (url, "--account-key", "hidden", "--db-pass=hidden hidden", "a=1 b.apiKey='hidden hidden'", "jdbc:oracle:thin:a/hidden@db")
    description = DriverDescription("python", resource=url, arguments=arguments, properties={"spark.jars": url}, payload=b"hidden")
    record = redact_secrets(codec.encode(description))
    shown = (
        Driver("driver-1", 1, description, 0).display_title,
        launch.web_ui_fields(description),
        format_redacted_command(arguments),
        record,
    )
    assert "hidden" not in str(shown) and "aGlkZGVu" not in str(record)
    assert "hidden" not in artifacts.redact_url_credentials(f"pip cannot get {url} from the index") + artifacts.strip_url_secrets(url)


@pytest.mark.parametrize("url", ["file://ada:hidden@h/job.py?hidden", "https://ada:[hidden]@127.0.0.1/job.py", "s3a://a:hidden/x@b/job.py"])
def test_a_fetch_error_has_no_login(url: str, tmp_path: Path) -> None:
    with pytest.raises(FetchError) as error:
        asyncio.run(fetch(url, tmp_path))
    assert "hidden" not in str(error.value)


def private_file(path: Path, text: str) -> Path:
    path.write_text(text)
    path.chmod(0o640)
    return path


@pytest.mark.parametrize("text", ["export SEED=hidden(def\n", "SEED=a hidden\n", "set -x\nSEED='a\nhidden'\n", "eval 'SEED=hidden('\n"])
def test_the_output_of_bash_does_not_quote_a_private_script(text: str, tmp_path: Path) -> None:
    script = private_file(tmp_path / "spark-env-secrets.sh", text)
    (tmp_path / "spark-env.sh").write_text(f". {script}\n")
    reported: list[str] = []
    files.load_spark_env({"SPARK_CONF_DIR": str(tmp_path), "PATH": "/usr/bin:/bin"}, told=reported.append)
    assert f"{script}: " in str(reported) and "hidden" not in str(reported)


def test_settings_and_their_errors_are_masked(tmp_path: Path) -> None:
    options = private_file(tmp_path / "secrets.opts", "-Dspark.master.ui.title=hidden hidden -Dspark.worker.timeout=hidden")
    given = f"@{options} -Dspark.sparkd.typo.apiKey=hidden -Dspark.ui.reverseProxyUrl=https://ada:hidden@h/?hidden"
    found = read_daemon_config("master", [], {"SPARK_MASTER_OPTS": given})
    assert len(found.problems) >= 2
    assert "hidden" not in str((found.problems, found.notes, [setting.display_value for setting in found.settings.values()]))


def test_submit_does_not_quote_a_private_properties_file(tmp_path: Path) -> None:
    reported: list[str] = []
    submit_defaults.load_host_properties(
        {"SPARK_CONF_DIR": str(tmp_path)}, str(private_file(tmp_path / "p", "spark.pem a\nhidden\n")), False, reported.append
    )
    assert reported and "hidden" not in str(reported)


@pytest.fixture
def redirecting_url(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """An https URL that redirects to an http URL."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200 if self.server is plain else 302)
            self.send_header("Location", f"http://127.0.0.1:{plain.server_port}/job.py?sig=hidden")
            self.send_header("Content-Length", "3")
            self.end_headers()
            self.wfile.write(b"job")

    ca = Authority(tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", str(ca.file))
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(ca.issue("server"))
    with ExitStack() as stack:
        plain, secure = (stack.enter_context(http.server.HTTPServer(("127.0.0.1", 0), Handler)) for _ in range(2))
        secure.socket = context.wrap_socket(secure.socket, server_side=True)
        for server in (plain, secure):
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
            stack.callback(server.shutdown)
        yield f"https://127.0.0.1:{secure.server_port}/job.py?sig=hidden"


def test_a_worker_warns_about_a_redirect_to_http(redirecting_url: str, tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    assert asyncio.run(fetch(redirecting_url, tmp_path)).read_text() == "job"
    assert "event=insecure_redirect" in caplog.text and "hidden" not in caplog.text


def test_the_controller_warns_about_a_redirect_to_http(redirecting_url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    warnings: list[str] = []
    monkeypatch.setattr(artifacts, "warn", warnings.append)
    assert artifacts.fetch_text([redirecting_url])[0] == "job"
    assert len(warnings) == 1 and "has no TLS" in warnings[0] and "hidden" not in warnings[0]


@pytest.mark.parametrize("line", ["/etc/spark/spark-env-secrets.sh: line 3: hidden: command not found", "cannot read https://h/a?hidden"])
def test_a_journal_excerpt_has_no_part_of_a_secret_script_and_no_query(line: str) -> None:
    assert "hidden" not in excerpt.mask_secrets(line, ())


def test_memory_for_a_long_list_of_assignments_is_linear():
    value = ",".join(f"column_{number}=string" for number in range(4000))
    tracemalloc.start()
    try:
        assert not secret_keys.is_secret("spark.app.columns", value) and secret_keys.is_secret("spark.app.columns", f"{value},password=a")
        assert tracemalloc.get_traced_memory()[1] < 20 * len(value)
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("loader --password hidden --day 3", "loader --password * --day 3"),
        ("loader -token 'hidden hidden' && echo done", "loader -token * && echo done"),
        ('loader --api-key "hidden\\" hidden"; echo done', "loader --api-key *; echo done"),
        ("loader --pwd \\\n  hidden\\ hidden | sort", "loader --pwd \\\n  * | sort"),
        ("curl -H 'Authorization: Bearer hidden' host", "curl -H 'Authorization: *' host"),
        ('curl -H "X-Api-Key: hidden" -H "Accept: text/csv"', 'curl -H "X-Api-Key: *" -H "Accept: text/csv"'),
        ("curl --header='Cookie: a=hidden; b=hidden' host", "curl --header='Cookie: *' host"),
        ("curl -H PRIVATE-TOKEN:hidden host", "curl -H PRIVATE-TOKEN:* host"),
        ("curl -H X-Api-Key:hidden== host", "curl -H X-Api-Key:* host"),
        ("curl -H 'x-functions-key: hidden' host", "curl -H 'x-functions-key: *' host"),
        ("curl -u admin:hidden host", "curl -u * host"),
        ("curl -sSu 'ada@example.org:hidden hidden' host", "curl -sSu * host"),
        ("curl -u :hidden host", "curl -u * host"),
        ("curl -u 'bob:$Ehidden' host", "curl -u * host"),
        ("curl -uadmin:hidden host", "curl -u* host"),
        ("curl --user='admin:hidden hidden' host", "curl --user=* host"),
        ("curl --proxy-user hidden: host", "curl --proxy-user * host"),
        ("curl --cookie id=hidden host", "curl --cookie * host"),
    ],
)
def test_a_secret_is_hidden_in_a_shell_line_and_in_separate_arguments(line: str, expected: str) -> None:
    assert secret_keys.redact(line, "*") == expected
    assert secret_keys.redact(expected, "*") == expected
    arguments = shlex.split(line.replace("\\\n", ""))
    for shown in (format_redacted_command(["sh", "-c", line]), format_redacted_command(arguments), secret_keys.redact(str(arguments))):
        assert "hidden" not in shown


@pytest.mark.parametrize(
    "text",
    [
        "db:\n  password: hidden hidden\n",
        "a Authorization=Bearer hidden",
        "> Authorization: Basic hidden",
        "CREATE TABLE t USING jdbc OPTIONS (password 'hidden hidden', user 'ada')",
        "OPTIONS (user 'ada',\n  'fs.s3a.secret.key' \"hidden\")",
        "private_key: -----BEGIN PRIVATE KEY-----\nhidden",
    ],
)
def test_a_secret_is_hidden_in_other_text(text: str) -> None:
    assert "hidden" not in secret_keys.redact(text)


@pytest.mark.parametrize(
    "line",
    [
        "train --tokenizer bert --max-tokens 512 --token-file /run/a --key id",
        "psql --no-password orders",
        "docker login --password-stdin registry",
        'loader --password "$DB_PASSWORD" --token --verbose',
        "docker run -u 1000:1000 image",
        "date -u +%H:%M",
        "python -u job.py 12:30",
        "python -u jobs/daily.py:main",
        'curl -u "bob:$PASSWORD" host',
        "OPTIONS (user 'ada', dbtable 'tokens')",
        "beeline -u jdbc:hive2://host:10000",
        "redis-cli -u redis://host:6379",
        "curl -H 'Content-Type: text/csv' -H 'Idempotency-Key: 7' --user ada host",
        "TokenError: unexpected end",
        "ValueError: invalid token: abc",
    ],
)
def test_ordinary_arguments_stay_visible(line: str) -> None:
    assert secret_keys.redact(line) == line


@pytest.mark.parametrize(
    "part", ["-a ", "-a", '-u "', "--token '", "'a:", "-H ", " ", "\n", "a-", "-u a", "(token '", ", ", '--token "\\', "'token:\""]
)
def test_the_time_of_redaction_is_linear(part: str) -> None:
    def measure(repeats: int) -> float:
        return min(timeit.repeat(lambda: secret_keys.redact(part * repeats), timer=time.process_time, number=1, repeat=3))

    assert measure(8000) < 4 * 16 * measure(500)


def test_a_dollar_sign_in_a_separate_argument_is_a_part_of_the_password() -> None:
    assert secret_keys.redact_arguments(["curl", "--user=bob:$Ehidden"]) == ("curl", "--user=(redacted)")
