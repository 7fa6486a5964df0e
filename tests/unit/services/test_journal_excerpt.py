"""The journal lines that an error quotes when a unit does not start."""

import json
from pathlib import Path

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.services.excerpt import (
    MAX_LINE_LENGTH,
    MAX_LINES,
    Start,
    build_log_excerpt,
    log_lines_of_unit_start,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.journal import read_configured_secrets


def entry(second: int, invocation: str, message: object) -> str:
    return json.dumps({"__REALTIME_TIMESTAMP": str(second * 10**6), "_SYSTEMD_INVOCATION_ID": invocation, "MESSAGE": message})


def test_only_lines_of_this_start_are_selected() -> None:
    entries = [(1, "x", "earlier"), (11, "old", "shutdown"), (12, "new", "first"), (13, "retry", list(b"second")), (14, "retry", None)]
    journal = "\n".join([*(entry(*fields) for fields in entries), "-- no JSON --"])
    assert list(log_lines_of_unit_start(journal, Start(10, previous="old"))) == ["first", "second"]
    assert list(log_lines_of_unit_start(journal, Start(20, current="new"))) == ["first"]


def test_the_cause_survives_stack_traces_noise_and_repetition() -> None:
    noise = [f"INFO {'x' * length}" for length in range(1, 400)]
    attempt = ["java.net.BindException: Address already in use", "\tat sun.nio.ch.Net.bind0(Native Method)", *noise]
    lines = build_log_excerpt(attempt * 5, ())
    assert lines[0] == attempt[0] and lines[1].startswith("INFO")
    assert len(lines) == MAX_LINES and max(map(len, lines)) == MAX_LINE_LENGTH


@pytest.mark.parametrize(
    "line",
    [
        "Picked up -Dspark.authenticate.secret=hunter2 -Xmx1g",
        "ssl.keyStore.password: hunter2",
        "cannot open https://me:hunter2@example.org/x",
        "x" * (MAX_LINE_LENGTH - 20) + " password=hunter2" + "2" * 50,
    ],
)
def test_labeled_secrets_are_masked(line: str) -> None:
    [quoted] = build_log_excerpt([line], ())
    assert "hunt" not in quoted and "***" in quoted


def test_configured_secrets_are_masked_without_a_label(tmp_path: Path) -> None:
    (tmp_path / "spark-env.sh").write_text("export DB_PASSWORD='first one'\nSPARK_LOG_DIR=/var/log/spark\n")
    (tmp_path / "spark-defaults.conf").write_text("spark.authenticate.secret   second\n")
    (tmp_path / "daemon-secrets.opts").write_text('"-Dspark.ssl.keyPassword=third"\n')
    (tmp_path / "cluster.secret").write_text("fourth\n")
    secrets = read_configured_secrets([str(tmp_path), str(tmp_path / "missing")])
    assert build_log_excerpt(["bad: first one, second, third, fourth in /var/log/spark"], secrets) == [
        "bad: ***, ***, ***, *** in /var/log/spark"
    ]


def test_an_error_about_a_secret_file_stays_readable() -> None:
    line = "/var/lib/spark/secrets/cluster.secret: Permission denied"
    assert build_log_excerpt([line], ()) == [line]
