"""The role `certificates` on local hosts whose files are in separate directories."""

import json
import os
import socketserver
import stat
import sys
import threading
from pathlib import Path

import pytest
from cryptography import x509
from playing import run
from support.certificates import Authority

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to root")


class Cluster:
    def __init__(self, root: Path) -> None:
        self.root = root
        self.workers: dict[str, dict[str, object]] = {"w1": {"cluster_ip": "192.0.2.7", "spark_public_dns": "w1.example.com"}}
        self.zookeeper: dict[str, dict[str, object]] = {}

    def play(self, *arguments: str, entry: str = "main", secure: bool = True) -> tuple[int, str]:
        everyone = {
            **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
            **{"cluster_secure": secure, "spark_master_user": "daemon", "spark_submit_group": "bin", "spark_recovery_mode": "NONE"},
        }
        groups = {"spark_masters": {"hosts": {"m": {}}}, "spark_workers": {"hosts": self.workers}, "all": {"vars": everyone}}
        groups["zookeeper"] = {"hosts": self.zookeeper}
        task = {"ansible.builtin.import_role": {"name": "certificates", "tasks_from": entry, "rolespec_validate": False}}
        # `item` is the host to which a task is delegated.
        paths = {
            f"cluster_{name}_dir": f"{self.root}/{{{{ item | default(inventory_hostname) }}}}/{name}" for name in ("tls", "access", "ca")
        }
        (self.root / "hosts.json").write_text(json.dumps(groups))
        (self.root / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}]))
        return run(self.root / "hosts.json", self.root / "play.yml", "-e", json.dumps(paths), *arguments)

    def succeed(self, *arguments: str, entry: str = "main", secure: bool = True) -> str:
        code, output = self.play(*arguments, entry=entry, secure=secure)
        assert code == 0, output
        return output

    def files(self) -> dict[str, bytes]:
        return {str(path.relative_to(self.root)): path.read_bytes() for path in self.root.glob("*/*/*")}


@pytest.mark.gate
def test_life_cycle(tmp_path: Path) -> None:
    cluster = Cluster(tmp_path)
    assert "host-web.pem" in cluster.succeed("--check", "--diff")
    assert not cluster.files()

    output = cluster.succeed("--diff", "-vvv")
    first = cluster.files()
    keys = [content.decode().splitlines()[2] for content in first.values() if content.startswith(b"-----BEGIN PRIVATE KEY")]
    assert keys and not [key for key in keys if key in output]
    public = {name for name in first if (tmp_path / name).stat().st_mode & stat.S_IROTH}
    assert not [name for name in public if b"PRIVATE KEY" in first[name] or name.endswith("host-web.p12")]
    assert [(tmp_path / "m/tls" / name).group() for name in ("master-web.pem", "host-web.p12")] == ["daemon", "bin"]
    assert not [name for name in first if name.startswith("w1/") and ("master" in name or "zookeeper" in name or "/ca/" in name)]
    names = x509.load_pem_x509_certificate(first["w1/tls/host-web.pem"]).extensions.get_extension_for_class(x509.SubjectAlternativeName)
    assert {"w1", "192.0.2.7", "w1.example.com"} <= {str(name.value) for name in names.value}

    assert "changed=1" not in cluster.succeed()
    assert cluster.files() == first

    cluster.workers["w2"] = {}
    cluster.succeed("--limit", "w2")
    assert cluster.files().items() > first.items()
    assert (tmp_path / "w2/tls/web-ca.pem").read_bytes() == first["m/tls/web-ca.pem"]

    cluster.succeed(entry="remove", secure=False)
    assert sorted(cluster.files()) == ["m/ca/web.pem", "m/ca/zookeeper.pem"]


def test_an_explicit_validity_replaces_the_recommended_ten_years(tmp_path: Path) -> None:
    cluster = Cluster(tmp_path)
    cluster.workers.clear()
    for variables, days in (("cluster_secure=true", 3650), ("certificates_validity_days=730", 730)):
        cluster.succeed("-e", variables)
        certificate = x509.load_pem_x509_certificate(cluster.files()["m/tls/master-web.pem"])
        assert (certificate.not_valid_after_utc - certificate.not_valid_before_utc).days == days + 1  # It is backdated by a day.


def test_a_zookeeper_server_that_is_listed_by_address_gets_its_system_name(tmp_path: Path) -> None:
    cluster = Cluster(tmp_path)
    cluster.zookeeper["192.0.2.3"] = {}
    # A real run would create ZooKeeper's account on this machine.
    output = cluster.succeed("--check", "--diff", "-e", json.dumps({"ansible_facts": {"hostname": "fld-c"}}))
    (summary,) = (line for line in output.splitlines() if "CN=zookeeper_server" in line)
    assert "fld-c" in summary


def test_an_invalid_ca_is_reported_before_any_change(tmp_path: Path) -> None:
    cluster = Cluster(tmp_path)
    code, output = cluster.play("-e", "certificates_web_ca=/etc/ca.pem", entry="validate")
    assert code != 0 and "certificates_web_ca contains no certificate" in output, output
    assert not cluster.files()


def test_a_switch_rejects_an_unchanged_ca_before_any_change(tmp_path: Path) -> None:
    cluster = Cluster(tmp_path)
    cluster.workers.clear()
    cluster.succeed()
    before = cluster.files()
    switch = json.dumps({"__preflight_verdict": {"turns_users_on": True, "hosts_with_exposed_cas": {"web": ["m"]}}})
    unchanged = json.dumps({"certificates_web_ca": before["m/ca/web.pem"].decode()})

    code, output = cluster.play("-e", switch, "-e", unchanged, entry="validate")
    assert code != 0 and "certificates_web_ca still has" in " ".join(output.split()), output
    assert cluster.files() == before

    # The message suggests removing the variable.
    cluster.succeed("-e", switch)
    assert cluster.files()["m/tls/web-ca.pem"] != before["m/tls/web-ca.pem"]


def test_an_external_ensemble_without_tls_is_reported_before_any_change(tmp_path: Path) -> None:
    cluster, ca = Cluster(tmp_path), Authority(tmp_path)
    # Like ZooKeeper without TLS, this server closes the connection.
    with socketserver.TCPServer(("127.0.0.1", 0), socketserver.BaseRequestHandler) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        variables = {
            "spark_recovery_mode": "ZOOKEEPER",
            "zookeeper_external": [f"127.0.0.1:{server.server_address[1]}"],
            "certificates_zookeeper_ca": ca.file.read_text(),
            "certificates_provided": {"master_zookeeper": ca.issue("master", server=False).read_text()},
        }
        code, output = cluster.play("-e", json.dumps(variables), entry="validate")
    assert code != 0 and "does not use TLS" in output, output
    assert not cluster.files()
