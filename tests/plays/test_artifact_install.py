"""Archives reach a host from its cache, from a mirror or by upload, and are always verified."""

import functools
import hashlib
import http.server
import json
import sys
import tarfile
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from playing import run

#: Each host is one case. The value is the path of its mirror.
MIRRORS = {"cached": "empty", "uploaded": "", "mirrored": "good", "missing": "empty", "different": "other", "damaged": ""}


def write_archive(path: Path, text: str) -> str:
    path.parent.mkdir(parents=True)
    (path.parent / "RELEASE").write_text(text)
    with tarfile.open(path, "w") as archive:
        archive.add(path.parent / "RELEASE", "RELEASE")
    return hashlib.sha256(path.read_bytes()).hexdigest()


@pytest.fixture(scope="module")
def played(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, dict[str, str]]]:
    root = tmp_path_factory.mktemp("artifacts")
    checksums = {name: write_archive(root / name / "spark.tar", name) for name in ("good", "other")}
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=root))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://reader:hunter2@127.0.0.1:{server.server_address[1]}"
    hosts = {host: {"mirror": f"{url}/{path}/" if path else ""} for host, path in MIRRORS.items()}
    hosts["cached"]["cluster_host_cache_dir"] = str(root / "good")
    hosts["damaged"]["directory"] = "other"
    common = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_remote_tmp": str(root / "tmp")},
        **{"cluster_host_cache_dir": str(root / "empty"), "directory": "good"},
    }
    archive = {"name": "spark.tar", "path": f"{root}/{{{{ directory }}}}/spark.tar", "sha256": checksums["good"]}
    install = {"artifact_install": {"archive": archive, "dest": f"{root}/opt/{{{{ inventory_hostname }}}}", "mirror": "{{ mirror }}"}}
    save = {"dest": f"{root}/{{{{ inventory_hostname }}}}.json", "content": "{{ [first, second] | to_json }}"}
    tasks = [
        {**install, "register": "first", "ignore_errors": True},
        {**install, "register": "second", "when": "first is succeeded"},
        {"ansible.builtin.copy": save},
    ]
    (root / "hosts.json").write_text(json.dumps({"all": {"hosts": hosts, "vars": common}}))
    (root / "play.json").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "roles": ["cluster"], "tasks": tasks}]))
    code, output = run(root / "hosts.json", root / "play.json")
    assert code == 0, output
    assert "hunter2" not in output
    yield root, checksums
    server.shutdown()
    server.server_close()


@pytest.mark.parametrize(("host", "origin"), [("cached", "host cache"), ("uploaded", "upload"), ("mirrored", "mirror")])
def test_archive_is_installed_once(played: tuple[Path, dict[str, str]], host: str, origin: str) -> None:
    root, _ = played
    first, second = json.loads((root / f"{host}.json").read_text())
    assert (first["changed"], first["origin"], second["changed"]) == (True, origin, False)
    assert (root / "opt" / host / "RELEASE").read_text() == "good"


@pytest.mark.parametrize(
    ("host", "expected"),
    [
        ("missing", ["/empty/spark.tar could not be used", "404", "good/spark.tar from the controller", "spark_internal_mirror"]),
        ("different", ["its checksum is sha256:{other}", "the controller's archive has sha256:{good}", "spark_internal_mirror"]),
        ("damaged", ["expected sha256:{good}, actual sha256:{other}", "other/spark.tar on the controller"]),
    ],
)
def test_bad_archive_is_not_installed(played: tuple[Path, dict[str, str]], host: str, expected: list[str]) -> None:
    root, checksums = played
    first, _ = json.loads((root / f"{host}.json").read_text())
    assert (first["failed"], first["changed"]) == (True, False)
    for text in expected:
        assert text.format(**checksums) in first["msg"]
    assert not (root / "opt" / host).exists()


def test_transferred_archives_are_deleted(played: tuple[Path, dict[str, str]]) -> None:
    assert list((played[0] / "tmp").rglob("*.tar")) == []
