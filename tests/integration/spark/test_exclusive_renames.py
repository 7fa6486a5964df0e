"""A FileContext rename without OVERWRITE never replaces a file. Streams and Delta Lake commit their versions with that rename."""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import file_server
import pytest
from helper_files import HELPERS
from spark_programs import MARGIN_S, home_of
from spark_runtimes import jdk_program

from sparkd.shared import writes_jar

pytestmark = pytest.mark.gate


@pytest.fixture(scope="module", params=["4.3", "3.5"])
def java(request, tmp_path_factory):
    """The command that starts a JVM with the test's class and a Spark version's jars."""
    home = home_of(request.param)
    classes = tmp_path_factory.mktemp("classes")
    jars = f"{home}/jars/*"
    subprocess.run([jdk_program(home, "javac"), "-proc:none", "-cp", jars, "-d", classes, HELPERS / "CommitVersion.java"], check=True)
    return [jdk_program(home, "java"), "-cp", f"{classes}:{jars}:{writes_jar.PATH}"]


def commit(java, log, writer, variables, *setting):
    command = [*java, "-Dlog4j2.level=WARN", "CommitVersion", log, writer, *setting]
    return subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, check=True, timeout=MARGIN_S)


def results(done):
    return [line for line in done.stdout.splitlines() if line in ("committed", "conflict")]


def race(java, tmp_path, *setting):
    """Return the writers that have committed version 1."""
    variables = file_server.environment(tmp_path, f"delay:{tmp_path}")
    with ThreadPoolExecutor() as threads:
        runs = {writer: threads.submit(commit, java, tmp_path / "log", writer, variables, *setting) for writer in ("a", "b")}
    return [writer for writer, run in runs.items() if results(run.result())[0] == "committed"]


def names(log):
    return sorted(path.name for path in log.iterdir())


def test_only_one_of_two_writers_commits_a_version(java, tmp_path):
    assert race(java, tmp_path) == [(tmp_path / "log/1.json").read_text()]
    assert names(tmp_path / "log") == [".1.json.crc", ".2.json.crc", "1.json", "2.json"]


def test_with_the_property_turned_off_the_second_writer_replaces_the_version(java, tmp_path):
    # Hadoop may still report a conflict afterwards, when it renames the checksum file.
    race(java, tmp_path, "spark.ha.exclusiveRenames", "false")
    assert (tmp_path / "successes").read_text().count("1.json") == 2


def test_a_link_whose_reply_was_lost_counts_as_committed(java, tmp_path):
    done = commit(java, tmp_path / "log", "a", file_server.environment(tmp_path, "lost-reply"))
    assert results(done) == ["committed"] * 2
    assert names(tmp_path / "log") == [".1.json.crc", ".2.json.crc", "1.json", "2.json"]


def test_without_hard_links_the_rename_works_as_before_and_warns_once(java, tmp_path):
    variables = file_server.environment(tmp_path, "no-links")
    first = commit(java, tmp_path / "log", "a", variables)
    assert results(first) == ["committed"] * 2
    assert (first.stdout + first.stderr).count("has no hard links") == 1
    assert results(commit(java, tmp_path / "log", "b", variables)) == ["conflict"] * 2
    assert (tmp_path / "log/1.json").read_text() == "a"
