"""Tests of the selection of CAs, and of issuing, renewing and validating certificates."""

import dataclasses
import json
import ssl
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import jinja2
import pytest
import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import pkcs12
from support.inventories import SPECS
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates import (
    authority,
    layout,
    names,
    pem,
    plan,
    provided,
    selection,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates.authority import CLIENT, SERVER
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates.pem import CertificateError

NOW = datetime.now(UTC)
WEB = authority.generate_ca("web", NOW)
OTHER = authority.generate_ca("other", NOW)
FILES = [
    layout.File("ca", "web", True),
    layout.File("master", "web", True, layout.MASTER_WEB),
    layout.File("host", "web", True, layout.HOST_WEB, store="store"),
    layout.File("probe", "web", True, layout.PROBE_WEB),
]


def named(*texts: str) -> list[names.Name]:
    return names.parse_x509_names(texts, "names")


def converge(
    disk: dict[str, bytes], ca: authority.Authority = WEB, files: list[layout.File] = FILES, **changes: Any
) -> tuple[set[str], list[str]]:
    """Apply a plan to `disk`, and return the rewritten certificate files and the warnings."""
    request = dataclasses.replace(plan.Request("h", named("h.example.com", "192.0.2.1"), plan.Lifetime(100, 30), NOW, "pw"), **changes)
    installed = {path: plan.Installed(content.decode("latin-1"), has_key=True) for path, content in disk.items()}
    planned = plan.plan_certificate_files(files, installed, {"web": ca}, request, "expiry")
    written = {entry.path: entry.content for entry in planned.entries if entry.content is not None}
    disk |= written
    return set(written) - {"expiry"}, planned.warnings


def accepts(directory: Path, trusted: bytes, server: bytes, name: str, client: bytes = b"") -> bool:
    """Return whether a TLS handshake succeeds under OpenSSL's strict rules."""
    contexts = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    for context, identity in zip(contexts, (client, server), strict=True):
        context.load_verify_locations(cadata=trusted.decode())
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        if identity:
            (directory / "key.pem").write_bytes(identity)
            context.load_cert_chain(directory / "key.pem")
    contexts[1].verify_mode = ssl.CERT_REQUIRED if client else ssl.CERT_NONE
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = contexts[0].wrap_bio(down, up, server_hostname=name), contexts[1].wrap_bio(up, down, server_side=True)
    try:
        for end in ends * 3:
            with suppress(ssl.SSLWantReadError):
                end.do_handshake()
    except ssl.SSLCertVerificationError:
        return False
    return True


def company_ca(days: int = 1000) -> str:
    """Return a root, an intermediate that is limited to example.com, and the intermediate's key, in an unusual order."""
    keys = [ec.generate_private_key(ec.SECP384R1()) for _ in range(2)]
    subjects = [x509.Name.from_rfc4514_string(text) for text in ("CN=Root", "CN=Intermediate")]
    certificates = []
    for key, subject in zip(keys, subjects, strict=True):
        builder = (
            x509.CertificateBuilder(subjects[0], subject, key.public_key(), x509.random_serial_number())
            .not_valid_before(NOW - timedelta(days=9))
            .not_valid_after(NOW + timedelta(days=days))
            .add_extension(x509.BasicConstraints(True, None), True)
            .add_extension(x509.KeyUsage(*[False] * 5, True, True, False, False), True)
            .add_extension(x509.SubjectKeyIdentifier(subject.rfc4514_string().encode()), False)
            .add_extension(x509.AuthorityKeyIdentifier(b"CN=Root", None, None), False)
        )
        if key is keys[1]:
            builder = builder.add_extension(x509.NameConstraints([x509.DNSName("example.com")], None), True)
        certificates.append(builder.sign(keys[0], hashes.SHA256()))
    text = keys[1].private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption())
    return pem.certificates_to_pem(certificates) + text.decode()


def test_only_keys_that_submitted_code_cannot_read_authenticate_a_client(tmp_path: Path) -> None:
    disk: dict[str, bytes] = {}
    converge(disk)
    verdicts = {key: accepts(tmp_path, disk["ca"], disk["host"], "192.0.2.1", disk[key]) for key in ("master", "probe", "host")}
    assert verdicts == {"master": True, "probe": True, "host": False}
    assert pkcs12.load_key_and_certificates(disk["store"], b"pw")[1] == pem.parse_installed_certificates(disk["host"].decode())[0]


def application_key(ca: authority.Authority = WEB, **given: pem.Identity) -> bytes:
    """Return the content of a host's application_web file."""
    request = plan.Request("h", named("h.example.com"), plan.Lifetime(100, 30), NOW, "pw", named("localhost"), given)
    return (
        plan.plan_certificate_files([layout.File("key", "web", True, layout.APPLICATION_WEB)], {}, {"web": ca}, request, "")
        .entries[0]
        .content
        or b""
    )


def test_the_key_of_applications_is_valid_neither_for_a_host_nor_for_a_client(tmp_path: Path) -> None:
    disk, key = dict[str, bytes](), application_key()
    converge(disk)
    valid = [name for name in ("h.example.com", "localhost", "spark-application") if accepts(tmp_path, disk["ca"], key, name)]
    assert valid == ["spark-application"]
    assert not accepts(tmp_path, disk["ca"], disk["host"], "192.0.2.1", key)


def test_the_key_that_jobs_could_read_is_replaced_once_when_they_get_their_own() -> None:
    disk, files = dict[str, bytes](), [*FILES, layout.File("application", "web", True, layout.APPLICATION_WEB)]
    converge(disk)
    assert converge(disk, files=files)[0] == {"host", "store", "application"}
    assert converge(disk, files=files)[0] == set()


def test_the_key_of_applications_has_no_name_if_the_ca_excludes_its_name() -> None:
    assert (
        names.subject_alternative_names(
            pem.parse_installed_certificates(application_key(authority.parse_ca(company_ca(), "ca")).decode())[0]
        )
        == []
    )


@pytest.mark.parametrize("texts", [["h.example.com"], ["*.example.com"], ["spark-application", "other.example.com"], []])
def test_a_provided_key_of_applications_must_not_name_a_host(texts: list[str]) -> None:
    assert application_key(application_web=WEB.issue_certificate("a", [SERVER], named("apps.example.com"), NOW, timedelta(days=50)))
    with pytest.raises(CertificateError, match="impersonate a host"):
        application_key(application_web=WEB.issue_certificate("a", [SERVER], named(*texts), NOW, timedelta(days=50)))


@pytest.mark.parametrize(
    ("changes", "rewritten"),
    [
        ({"now": NOW + timedelta(days=69)}, set()),
        ({"now": NOW + timedelta(days=71)}, {"master", "host", "store", "probe"}),
        ({"renew_all": True}, {"master", "host", "store", "probe"}),
        ({"optional_names": named("new")}, {"master", "host", "store"}),
        ({"extra_names": named("balancer.example.com")}, {"master"}),
        ({"ca": OTHER}, {"ca", "master", "host", "store", "probe"}),
    ],
)
def test_renewal(changes: dict[str, Any], rewritten: set[str]) -> None:
    disk: dict[str, bytes] = {}
    converge(disk)
    assert converge(disk, **changes) == (rewritten, [])


def test_a_key_that_submitted_code_can_read_gets_no_extra_names(tmp_path: Path) -> None:
    disk: dict[str, bytes] = {}
    converge(disk, extra_names=named("balancer.example.com"))
    assert [accepts(tmp_path, disk["ca"], disk[key], "balancer.example.com") for key in ("master", "host")] == [True, False]


def test_a_lost_store_and_a_damaged_file_are_replaced() -> None:
    disk: dict[str, bytes] = {}
    converge(disk)
    del disk["store"]
    disk["probe"] = disk["probe"][:-99]
    assert converge(disk)[0] == {"host", "store", "probe"}


def test_the_browsers_ca_is_valid_only_for_the_masters(tmp_path: Path) -> None:
    own = named("m1", "*.spark.example.com", "192.0.2.1")
    anchor = pem.certificates_to_pem([WEB.issue_name_constrained_root(own, NOW)]).encode()
    assert accepts(tmp_path, anchor, WEB.issue_certificate("master_web m1", [SERVER], own, NOW, timedelta(1)).pem_text.encode(), "m1")
    for name in ("www.example.com", "192.0.2.2"):
        assert not accepts(tmp_path, anchor, WEB.issue_certificate("x", [SERVER], named(name), NOW, timedelta(1)).pem_text.encode(), name)


def test_the_browsers_ca_is_valid_only_for_tls_servers(tmp_path: Path) -> None:
    anchor = pem.certificates_to_pem([WEB.issue_name_constrained_root(named("m1"), NOW)]).encode()
    master = WEB.issue_certificate("master_web m1", [SERVER, CLIENT], named("m1"), NOW, timedelta(1)).pem_text.encode()
    assert accepts(tmp_path, anchor, master, "m1")
    assert not accepts(tmp_path, anchor, master, "m1", client=master)


def test_only_the_zookeeper_server_gains_the_local_names() -> None:
    """A new name in a master's web certificate would violate the name constraints of every imported browser-ca.pem."""
    files = [*FILES, layout.File("server", "zookeeper", True, layout.ZOOKEEPER_SERVER)]
    request = plan.Request("192.0.2.1", named("192.0.2.1"), plan.Lifetime(100, 30), NOW, "pw")
    before = plan.plan_certificate_files(files, {}, {"web": WEB, "zookeeper": OTHER}, request, "expiry").entries
    installed = {entry.path: plan.Installed(entry.content.decode("latin-1"), has_key=True) for entry in before}
    request = dataclasses.replace(request, local_names=named("fld-c"))
    after = plan.plan_certificate_files(files, installed, {"web": WEB, "zookeeper": OTHER}, request, "expiry").entries
    (server,) = (entry for entry in after[:-1] if entry.content)
    assert server.path == "server" and "192.0.2.1, fld-c" in server.summary


def with_key(key: pem.PrivateKey) -> str:
    """Return a ready-made certificate for a key."""
    builder = x509.CertificateBuilder(WEB.certificates[0].subject, x509.Name.from_rfc4514_string("CN=h"), key.public_key(), 1)
    builder = builder.not_valid_before(NOW - timedelta(1)).not_valid_after(NOW + timedelta(90))
    builder = builder.add_extension(x509.SubjectAlternativeName(named("h")), False)
    return pem.Identity(key, (builder.sign(WEB.key, hashes.SHA256()),)).pem_text


def zookeeper_warnings(purposes: list[layout.Purpose], name: str, key: pem.PrivateKey) -> list[str]:
    files = [layout.File(purpose.name, "zookeeper", True, purpose) for purpose in purposes]
    request = plan.Request(
        "h", named("h"), plan.Lifetime(100, 30), NOW, "", provided=provided.parse_provided_certificates({name: with_key(key)})
    )
    return plan.plan_certificate_files(files, {}, {"zookeeper": WEB}, request, "expiry").warnings


@pytest.mark.parametrize("name", ["zookeeper_server", "probe_zookeeper"])
def test_keys_that_zookeeper_cannot_use_are_rejected(name: str) -> None:
    server = [layout.ZOOKEEPER_SERVER, layout.PROBE_ZOOKEEPER]
    for key, message in (
        (ed25519.Ed25519PrivateKey.generate(), "Ed25519, which ZooKeeper cannot use"),
        (ec.generate_private_key(ec.BrainpoolP256R1()), "brainpoolP256r1, which ZooKeeper cannot use"),
        (rsa.generate_private_key(65537, 1024), "1024 bits"),  # noqa: S505
    ):
        with pytest.raises(CertificateError, match=message):
            zookeeper_warnings(server, name, key)
    for key in (ec.generate_private_key(ec.SECP521R1()), rsa.generate_private_key(65537, 2048)):
        assert zookeeper_warnings(server, name, key) == []


@pytest.mark.parametrize("name", ["master_zookeeper", "probe_zookeeper"])
def test_an_ed25519_key_that_only_python_loads_is_a_warning(name: str) -> None:
    (warning,) = zookeeper_warnings([layout.MASTER_ZOOKEEPER, layout.PROBE_ZOOKEEPER], name, ed25519.Ed25519PrivateKey.generate())
    assert "Ed25519" in warning


def test_a_constrained_intermediate_ca(tmp_path: Path) -> None:
    ca, disk = authority.parse_ca(company_ca(), "ca"), {}
    converge(disk, ca, optional_names=named("localhost"))
    assert not ca.is_generated
    assert accepts(tmp_path, pem.certificates_to_pem(ca.signing_chain[-1:]).encode(), disk["master"], "h.example.com", disk["probe"])
    with pytest.raises(CertificateError, match=r"exclude h\.example\.org"):
        converge(disk, ca, names=named("h.example.org"))


def test_an_expiring_ca_causes_a_warning_instead_of_endless_renewals() -> None:
    ca, disk = authority.parse_ca(company_ca(days=10), "ca"), {}
    converge(disk, ca)
    rewritten, warnings = converge(disk, ca)
    assert not rewritten and "cannot renew" in warnings[0]
    assert {entry["not_after"] for entry in json.loads(disk["expiry"])["certificates"]} == {int(ca.expiry_time.timestamp())}


def ready_made(usages: list[x509.ObjectIdentifier], name: str = "*.example.com", ca: authority.Authority = WEB, age: int = 0) -> str:
    return ca.issue_certificate("x", usages, named(name), NOW - timedelta(days=age), timedelta(days=90)).pem_text


def provide(disk: dict[str, bytes], **texts: str) -> set[str]:
    given = {"master_web": ready_made([SERVER, CLIENT]), "host_web": ready_made([SERVER]), **texts}
    return converge(disk, authority.Authority(WEB.certificates), provided=provided.parse_provided_certificates(given))[0]


def test_provided_certificates_are_installed_once() -> None:
    disk: dict[str, bytes] = {}
    master, host = ready_made([SERVER, CLIENT]), ready_made([SERVER])
    provide(disk, master_web=master, host_web=host.replace("\n", "\r\n") + pem.certificates_to_pem(WEB.certificates))
    assert [disk[name].decode() for name in ("master", "probe", "host")] == [master, master, host]
    assert not provide(disk, master_web=master, host_web=host)


SHARED = WEB.issue_certificate("x", [SERVER, CLIENT], named("h.example.com"), NOW, timedelta(1))
ENCRYPTED = SHARED.key.private_bytes(
    serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.BestAvailableEncryption(b"x")
).decode()


@pytest.mark.parametrize(
    ("texts", "message"),
    [
        ({"host_web": ready_made([SERVER, CLIENT])}, "host_web is valid for client authentication"),
        ({"host_web": SHARED.pem_text, "master_web": SHARED.pem_text}, "same private key"),
        ({"master_web": ready_made([SERVER])}, "master_web lacks the extended key usage clientAuth"),
        ({"host_web": ready_made([SERVER], "other.example.com")}, "not valid for this host's cluster_address"),
        ({"host_web": ready_made([SERVER], ca=OTHER)}, "does not trust"),
        ({"host_web": ready_made([SERVER], age=91)}, "is valid only from"),
        ({"host_web": WEB.pem_text}, "is a CA certificate"),
        ({"host_web": ""}, "needs the certificate host_web"),
        ({"host_web": "/etc/ssl/host.pem"}, "contains no certificate"),
        ({"host_web": pem.certificates_to_pem(SHARED.chain)}, "contains no private key"),
        ({"host_web": pem.Identity(SHARED.key, WEB.certificates).pem_text}, "matches none"),
        ({"host_web": ENCRYPTED + pem.certificates_to_pem(SHARED.chain)}, "has a passphrase"),
        ({"worker": "x"}, "unknown key 'worker'"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_invalid_provided_certificates(texts: dict[str, str], message: str) -> None:
    with pytest.raises(CertificateError, match=message):
        provide({}, **texts)


def test_a_ca_needs_its_root() -> None:
    with pytest.raises(CertificateError, match="lacks the issuer of 'CN=Intermediate'"):
        authority.parse_ca(company_ca().split("-----END CERTIFICATE-----", 1)[1], "ca")


def master(name: str, ca: authority.Authority | None = None, **more: bool) -> selection.Host:
    files: Mapping[str, Any] = {"stored": {"web": ca.pem_text}, "trusted": {"web": pem.certificates_to_pem(ca.certificates)}} if ca else {}
    return selection.Host(name, **files, **more)


def select(*hosts: selection.Host, supplied: str = "", rotate: tuple[str, ...] = ()) -> str:
    return selection.select_or_generate_ca("web", supplied, hosts, rotate, "spark", NOW)


def test_the_existing_ca_is_kept() -> None:
    assert select(master("new"), master("down", reachable=False), master("a", WEB, running=True)) == WEB.pem_text
    assert select(master("a"), master("b", WEB, in_run=False)) == WEB.pem_text
    with pytest.raises(pem.CertificateError, match="no record shows which is newer"):
        select(master("a", OTHER), master("b", WEB, in_run=False))


def test_a_ca_is_replaced_only_while_the_cluster_is_stopped() -> None:
    assert select(master("a", WEB), supplied=OTHER.pem_text) == OTHER.pem_text
    assert select(master("a", WEB), rotate=("web_ca",)) != WEB.pem_text
    with pytest.raises(CertificateError, match=r"services on a use the previous CA.*stop\.yml"):
        select(master("a", WEB, running=True), supplied=OTHER.pem_text)


def test_an_exposed_root_is_rejected_under_a_new_intermediate_and_beside_a_new_root() -> None:
    with_intermediate = company_ca()
    root = authority.parse_ca(with_intermediate, "ca").signing_chain[-1]
    hosts = [selection.Host("a", trusted={"web": pem.certificates_to_pem([root])})]
    for supplied in (with_intermediate, OTHER.pem_text + pem.certificates_to_pem([root])):
        with pytest.raises(CertificateError, match="certificates_web_ca still has the CA 'CN=Root'"):
            selection.reject_exposed_ca("web", supplied, hosts)
    # This root has the same name, but another key.
    selection.reject_exposed_ca("web", company_ca(), hosts)


@pytest.mark.parametrize(
    ("hosts", "message"),
    [([master("a"), master("b", reachable=False)], "b cannot be reached"), ([master("a", in_run=False)], "without --limit")],
)
def test_no_ca_is_generated_if_it_could_conflict_or_be_lost(hosts: list[selection.Host], message: str) -> None:
    with pytest.raises(CertificateError, match=message):
        select(*hosts)


def test_with_separate_users_jobs_can_read_only_the_key_of_application_uis():
    class OwnNames(dict):
        def __missing__(self, name):
            return name

    keys = [file for file in layout.all_possible_certificate_files(OwnNames(spark_separate_users=True)) if file.purpose]
    assert {file.mode for file in keys} == {"0600", "0640"}
    for group, readable in (
        ("spark_jobs_group", "application_web"),
        ("spark_submit_group", "application_web"),
        ("spark_group", "host_web"),
    ):
        assert [file.purpose.name for file in keys if group in (file.group, *file.readers)] == [readable]


def default_lifetime(validity_days: int = 0) -> plan.Lifetime:
    defaults = yaml.safe_load((ROOT / "roles/certificates/defaults/main.yml").read_text())
    days = validity_days or SPECS["certificates_validity_days"]["default"]
    template = jinja2.Template(str(defaults["certificates_renew_days"]))
    return plan.Lifetime(days, int(template.render(cluster_option={"certificates_validity_days": days})))


@pytest.mark.parametrize("first_day", [1, 184, 329, 365])
def test_a_yearly_run_renews_certificates_before_they_expire(first_day: int) -> None:
    disk: dict[str, bytes] = {}
    for now in (NOW + timedelta(days=day) for day in (0, *range(first_day, 2000, 366))):
        assert not disk or x509.load_pem_x509_certificate(disk["master"]).not_valid_after_utc > now
        assert not converge(disk, lifetime=default_lifetime(), now=now)[1]


@pytest.mark.parametrize("days", [181, 365, 400, 401, 729])
def test_a_shorter_validity_keeps_its_renewal_period(days: int) -> None:
    assert default_lifetime(days).renew_days == 180


def test_a_ca_with_a_year_left_causes_no_warning() -> None:
    assert not converge({}, lifetime=default_lifetime(), now=WEB.expiry_time - timedelta(days=365))[1]


@pytest.mark.parametrize(("before", "after", "day"), [(730, 3650, 1), (3650, 730, 1), (3650, 730, 3000)])
def test_a_changed_validity_renews_the_certificates_once(before: int, after: int, day: int) -> None:
    """Apple's limit applies to the complete validity, even if fewer than 730 days remain."""
    disk: dict[str, bytes] = {}
    converge(disk, lifetime=default_lifetime(before))
    now = NOW + timedelta(days=day)
    assert converge(disk, lifetime=default_lifetime(after), now=now) == ({"master", "host", "store", "probe"}, [])
    assert x509.load_pem_x509_certificate(disk["master"]).not_valid_after_utc == now.replace(microsecond=0) + timedelta(days=after)
    assert converge(disk, lifetime=default_lifetime(after), now=now + timedelta(days=300)) == (set(), [])


@pytest.mark.parametrize(("ca_days", "is_shortened"), [(500, False), (1000, True)])
def test_a_ca_with_less_than_ten_years_limits_the_validity(ca_days: int, is_shortened: bool) -> None:
    ca = authority.parse_ca(company_ca(days=ca_days), "ca")
    disk: dict[str, bytes] = {}
    converge(disk, ca, lifetime=default_lifetime(3650))
    assert x509.load_pem_x509_certificate(disk["master"]).not_valid_after_utc == ca.expiry_time
    later = NOW + timedelta(days=200)
    assert converge(disk, ca, lifetime=default_lifetime(3650), now=later) == (set(), [])
    rewritten, _ = converge(disk, ca, lifetime=default_lifetime(730), now=later)
    assert ("master" in rewritten) == is_shortened
