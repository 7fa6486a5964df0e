"""Checksum parsing in all of Apache's formats, and the download cache's lock and checksum records."""

import hashlib
import os
import threading
import time
import urllib.error
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.polling import DEADLINE_S

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import artifacts

HEX = hashlib.sha512(b"spark").hexdigest()
NAME = "spark-4.3.0-bin-hadoop3.tgz"
GROUPS = " ".join(HEX.upper()[i : i + 8] for i in range(0, 128, 8))


@pytest.mark.parametrize(
    "text",
    [
        f"{HEX}  {NAME}\n",
        f"{HEX} *{NAME}\r\n",
        f"{HEX}  ./dist/{NAME}\n",
        f"SHA512 ({NAME}) = {HEX}\n",
        f"SHA512({NAME})= {HEX}\n",
        f"{NAME}: {GROUPS}\n",
        f"{NAME}: {GROUPS[:71]}\n                             {GROUPS[71:]}\n",
        f"{HEX}\n",
        f"{'0' * 128}  other.tgz\n{HEX}  {NAME}\n",
        f"other.tgz: {'0' * 128}\n{NAME}: {HEX}\n",
    ],
)
def test_each_format_of_a_checksum_file(text: str) -> None:
    assert artifacts.parse_checksum_file(text, NAME) == artifacts.Checksum("sha512", HEX)


@pytest.mark.parametrize("text", ["", "<html>404</html>", f"{HEX}  other.tgz", f"{HEX[:100]}  {NAME}", f"other.tgz: {HEX}"])
def test_a_checksum_file_for_another_file_is_rejected(text: str) -> None:
    with pytest.raises(artifacts.ArtifactError, match="No SHA-512"):
        artifacts.parse_checksum_file(text, NAME)


def test_checksums_as_users_write_them() -> None:
    assert str(artifacts.parse_checksum(f"SHA-512:{HEX.upper()}")) == f"sha512:{HEX}"
    assert artifacts.parse_checksum("a" * 64).algorithm == "sha256"


@pytest.mark.parametrize("text", ["", "sha256:", "sha256:" + HEX, "md5:" + "a" * 32, "z" * 64, "sha512:" + "a" * 64])
def test_invalid_checksums_are_rejected(text: str) -> None:
    with pytest.raises(artifacts.ArtifactError, match="is not a checksum"):
        artifacts.parse_checksum(text)


def test_the_checksum_record_is_trusted_until_the_file_changes(tmp_path: Path) -> None:
    path = tmp_path / "spark.tar"
    path.write_bytes(b"whole")
    digest = hashlib.sha256(b"whole").hexdigest()
    artifacts.write_cache_record(path, digest, {"origin": "here"})
    assert artifacts.read_valid_cache_record(path) == (digest, {"origin": "here"})
    assert (tmp_path / "spark.tar.sha256").read_text() == f"{digest}  spark.tar\n"

    os.utime(path, (1, 1))  # After a copy, the digest is verified and the record is rewritten.
    assert artifacts.read_valid_cache_record(path) == (digest, {"origin": "here"})

    path.write_bytes(b"whola")
    assert artifacts.read_valid_cache_record(path) is None
    path.write_bytes(b"who")
    assert artifacts.read_valid_cache_record(path) is None
    path.unlink()
    assert artifacts.read_valid_cache_record(path) is None


@pytest.mark.parametrize("text", ["", "[]", "{}", '{"sha256": 1, "size": 2, "mtime_ns": 3, "facts": 4}', "null"])
def test_a_damaged_checksum_record_invalidates_the_cached_file(tmp_path: Path, text: str) -> None:
    path = tmp_path / "spark.tar"
    path.write_bytes(b"whole")
    (tmp_path / "spark.tar.json").write_text(text)
    assert artifacts.read_valid_cache_record(path) is None


def test_the_cache_lock_serializes_runs_and_removes_partial_files(tmp_path: Path) -> None:
    (tmp_path / "spark.tar.part-1").write_text("half")
    (tmp_path / ".spark.download-x").mkdir()
    (tmp_path / "spark.tar").write_text("whole")
    order: list[str] = []

    def second() -> None:
        with artifacts.cache_lock(tmp_path, "spark"):
            order.append("second")

    with artifacts.cache_lock(tmp_path, "spark"):
        other = threading.Thread(target=second)
        other.start()
        time.sleep(0.3)
        order.append("first")
    other.join(DEADLINE_S)
    assert order == ["first", "second"]
    assert sorted(path.name for path in tmp_path.iterdir()) == [".spark.lock", "spark.tar"]


def test_waiting_for_the_lock_times_out(tmp_path: Path) -> None:
    with (
        artifacts.cache_lock(tmp_path, "spark"),
        pytest.raises(artifacts.ArtifactError, match="Another run has held"),
        artifacts.cache_lock(tmp_path, "spark", timeout=0.1),
    ):
        raise AssertionError("two holders")


def test_a_version_that_the_mirror_no_longer_has(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    url = "https://mirror.example.com/spark.tgz"
    monkeypatch.setattr(artifacts, "open_url", Mock(side_effect=urllib.error.HTTPError(url, 404, "Not Found", None, None)))
    for checksum in ("", "0" * 64):
        with pytest.raises(artifacts.ArtifactError, match="only current releases"):
            artifacts.fetch_into_cache(tmp_path, [url], checksum, ".sha512")
