"""The keys for authentication and TLS: the resulting settings, and the errors that prevent startup."""

from __future__ import annotations

import base64
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from config_inputs import LOCAL, URL, opts, problems
from support.certificates import Authority

from sparkd.config import security
from sparkd.config.loader import (
    build_master_settings,
    build_worker_settings,
    load_master_settings,
    load_recovery_settings,
    load_worker_settings,
    read_daemon_config,
)
from sparkd.config.security_keys import LAUNCHER
from sparkd.settings import SparkAuth, TlsFiles

AUTH = {"authenticate": "true", "authenticate__secret": "hush"}
AES = AUTH | {"network__crypto__enabled": "true"}
GCM = AES | {
    "network__crypto__cipher": "AES/GCM/NoPadding",
    "network__crypto__authEngineVersion": "2",
    "network__crypto__saslFallback": "false",
}


def private(path: Path, content: bytes) -> Path:
    path.touch(0o600)
    path.write_bytes(content)
    return path


@pytest.mark.parametrize(
    ("properties", "expected"),
    [
        ({}, None),
        ({"authenticate__secret": "hush", "network__crypto__cipher": "unused", "network__sasl__serverAlwaysEncrypt": "true"}, None),
        (AUTH, SparkAuth("hush", "sasl")),
        (AES, SparkAuth("hush", "ctr", 1, sasl_fallback=True)),
        (GCM, SparkAuth("hush", "gcm", 2, sasl_fallback=False)),
        (GCM | {"authenticate": "TRUE", "network__crypto__cipher": "aes/gcm/nopadding"}, SparkAuth("hush")),
        (GCM | {"authenticate__secret": "${spark.authenticate}"}, SparkAuth("${spark.authenticate}")),
    ],
)
def test_spark_authentication_has_sparks_defaults(properties: dict[str, str], expected: SparkAuth | None) -> None:
    for settings in (load_master_settings(LOCAL, opts(**properties)), load_worker_settings([URL], opts(**properties))):
        assert settings.spark_auth == expected


def test_require_encryption_is_accepted_without_effect() -> None:
    assert (
        load_worker_settings([URL], opts(**GCM, sparkd__requireEncryption="false")).spark_auth
        == load_worker_settings([URL], opts(**GCM)).spark_auth
    )


@pytest.mark.parametrize(
    ("properties", "key", "reason"),
    [
        (AUTH | {"authenticate__secret": ""}, "spark.authenticate", "needs spark.authenticate.secret"),
        ({"network__crypto__enabled": "true"}, "spark.network.crypto.enabled", "needs spark.authenticate=true"),
        (AES | {"network__crypto__cipher": "gcm"}, "spark.network.crypto.cipher", "AES/GCM/NoPadding or AES/CTR/NoPadding"),
        (AES | {"network__crypto__authEngineVersion": "3"}, "spark.network.crypto.authEngineVersion", "1 or 2"),
        (AUTH | {"ssl__rpc__enabled": "true"}, "spark.ssl.rpc.enabled", "no TLS for Spark's RPC"),
        (AUTH | {"authenticate__enableSaslEncryption": "true"}, "spark.authenticate.enableSaslEncryption", "DES, 3DES and RC4"),
        (AUTH | {"network__sasl__serverAlwaysEncrypt": "true"}, "spark.network.sasl.serverAlwaysEncrypt", "DES, 3DES and RC4"),
    ],
)
def test_conflicting_authentication_settings_prevent_startup(properties: dict[str, str], key: str, reason: str) -> None:
    for role, argv in (("master", LOCAL), ("worker", [URL])):
        (found,) = problems(role, argv, opts(**properties))
        assert found.startswith(f"{key} = ") and reason in found and "hush" not in found


def test_tools_need_no_spark_secret() -> None:
    assert load_recovery_settings([], opts(authenticate="true")).mode == "NONE"


def test_the_shuffle_service_gets_the_secret_separately_from_its_properties() -> None:
    worker = load_worker_settings([URL], opts(**GCM, shuffle__service__enabled="true"))
    assert worker.shuffle is not None and worker.shuffle.auth == worker.spark_auth
    assert {("spark.authenticate", "true"), ("spark.network.crypto.cipher", "AES/GCM/NoPadding")} <= set(worker.shuffle.properties)
    assert "hush" not in repr(worker)


def test_a_secure_properties_file_causes_no_warning(tmp_path: Path) -> None:
    lines = [f"spark.{name.replace('__', '.')} {value}" for name, value in GCM.items()]
    lines += [f"spark.ssl.{ui}.{name} true" for ui in ("ui", "historyServer") for name in ("enabled", "needClientAuth", "keyPassword")]
    (tmp_path / "spark-defaults.conf").write_text("\n".join(lines))
    for role, argv, build in (("master", LOCAL, build_master_settings), ("worker", [URL], build_worker_settings)):
        found = read_daemon_config(role, argv, {"SPARK_CONF_DIR": str(tmp_path)})
        assert build(found).spark_auth == SparkAuth("hush")
        assert (found.notes, found.without_effect, found.unprotected) == ([], [], [])


def test_web_tls_applies_to_both_servers_and_enables_the_proxy(tmp_path: Path) -> None:
    ca = Authority(tmp_path)
    tls = TlsFiles(ca.file, ca.issue("daemon"))
    environ = opts(sparkd__web__tls__keyFile=tls.key_file, sparkd__web__tls__caFile=tls.ca_file)
    master, worker = load_master_settings(LOCAL, environ), load_worker_settings([URL], environ)
    assert master.web.tls == master.rest.tls == worker.web.tls == tls
    assert master.web.proxy == worker.web.proxy == ""
    (found,) = problems("worker", [URL], opts(sparkd__web__tls__keyFile=tls.key_file))
    assert "needs spark.sparkd.web.tls.caFile" in found


def test_a_master_warns_about_web_tls_without_a_login(tmp_path: Path) -> None:
    ca = Authority(tmp_path)
    tls = {"sparkd__web__tls__keyFile": ca.issue("daemon"), "sparkd__web__tls__caFile": ca.file}
    anonymous, worker = read_daemon_config("master", LOCAL, opts(**tls)), read_daemon_config("worker", [URL], opts(**tls))
    login = read_daemon_config("master", LOCAL, opts(**tls, sparkd__web__usersFile=private(tmp_path / "users", b"")))
    build_master_settings(anonymous)
    build_master_settings(login)
    build_worker_settings(worker)
    (warning,) = anonymous.notes
    assert "without spark.sparkd.web.usersFile" in warning and login.notes == worker.notes == []


@pytest.mark.parametrize("use", ["web", "zookeeper"])
@pytest.mark.parametrize("expired", ["keyFile", "caFile"])
def test_an_expired_certificate_causes_a_warning(tmp_path: Path, use: str, expired: str) -> None:
    ca = Authority(tmp_path, days=-1 if expired == "caFile" else 30)
    tls = {f"sparkd__{use}__tls__keyFile": ca.issue("daemon", days=-1 if expired == "keyFile" else 30)}
    tls |= {f"sparkd__{use}__tls__caFile": ca.file, "sparkd__zookeeper__tls__enabled": "true"}
    found = read_daemon_config("master", LOCAL, opts(**tls))
    build_master_settings(found)
    (warning,) = (note for note in found.notes if "expired on" in note)
    assert warning.startswith(f"spark.sparkd.{use}.tls.{expired} ({tmp_path}")


def test_a_certificate_that_is_not_valid_yet_causes_a_warning(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ca = Authority(tmp_path)
    found = read_daemon_config("worker", [URL], opts(sparkd__web__tls__keyFile=ca.issue("daemon"), sparkd__web__tls__caFile=ca.file))
    monkeypatch.setattr(security, "datetime", type("Behind", (), {"now": lambda _: datetime.now(UTC) - timedelta(days=2)}))
    build_worker_settings(found)
    assert ["is not valid before" in note for note in found.notes] == [True, True]


def test_zookeeper_tls_is_on_only_if_enabled(tmp_path: Path) -> None:
    ca = Authority(tmp_path)
    tls = TlsFiles(ca.file, ca.issue("master"))
    paths = {"sparkd__zookeeper__tls__caFile": tls.ca_file, "sparkd__zookeeper__tls__keyFile": tls.key_file}
    assert load_recovery_settings([], opts(**paths, sparkd__zookeeper__tls__enabled="true")).zookeeper_tls == tls
    assert load_recovery_settings([], opts(sparkd__zookeeper__tls__enabled="true")).zookeeper_tls == TlsFiles()
    found = read_daemon_config("master", LOCAL, opts(**paths))
    assert build_master_settings(found).recovery.zookeeper_tls is None
    assert len(found.notes) == 2 and "has no effect without spark.sparkd.zookeeper.tls.enabled" in found.notes[0]


def test_a_users_file_empties_the_default_allow_list(tmp_path: Path) -> None:
    users = private(tmp_path / "users", b"")
    found = read_daemon_config("master", LOCAL, opts(sparkd__web__usersFile=users))
    master = build_master_settings(found)
    assert master.web.users_file == master.rest.users_file == users and master.rest.allowed == ()
    assert "passwords reach the master unencrypted" in found.notes[0]
    assert len(load_master_settings(LOCAL, opts(sparkd__web__usersFile=users, sparkd__rest__allowed="10.0.0.0/8")).rest.allowed) == 1


def test_the_token_key_is_read_from_a_file(tmp_path: Path) -> None:
    key = bytes(range(48))
    path = private(tmp_path / "rest.key", base64.urlsafe_b64encode(key) + b"\n")
    rest = load_master_settings(LOCAL, opts(sparkd__rest__keyFile=path, master__rest__filters="org.apache.spark.ui.JWSFilter")).rest
    assert rest.token_key == key and rest.allowed == ()


@pytest.mark.parametrize(
    ("key", "file", "reason"),
    [
        ("web.usersFile", "missing", "cannot be read: No such file"),
        ("web.usersFile", "public.pem", "chmod 0640"),
        ("rest.keyFile", "missing", "cannot be read: No such file"),
        ("rest.keyFile", "text", "at least 32 bytes in Base64URL"),
        ("web.tls.keyFile", "missing", "cannot be read: No such file"),
        ("web.tls.keyFile", "text", "private key and the matching certificate"),
        ("web.tls.keyFile", "public.pem", "chmod 0640"),
        ("zookeeper.tls.keyFile", "missing", "cannot be read: No such file"),
        ("zookeeper.tls.caFile", "missing", "cannot be read: No such file"),
        ("zookeeper.tls.caFile", "text", "CA certificate in PEM format"),
    ],
)
def test_an_unusable_file_prevents_startup(tmp_path: Path, key: str, file: str, reason: str) -> None:
    private(tmp_path / "text", b"this is hush, and neither a key nor a certificate")
    Authority(tmp_path).issue("public").chmod(0o644)
    (found,) = problems("master", LOCAL, opts(**{f"sparkd.{key}": tmp_path / file}, sparkd__zookeeper__tls__enabled="true"))
    assert found.startswith(f"spark.sparkd.{key} = '{tmp_path / file}'") and reason in found and "hush" not in found


def test_separate_users_need_a_cluster_secret_and_generated_application_ids(tmp_path: Path) -> None:
    users = {"sparkd__separateUsers": "true", "sparkd__web__usersFile": str(private(tmp_path / "users", b""))}
    (found,) = problems("master", LOCAL, opts(**GCM, **users))
    assert "needs spark.sparkd.secretFile" in found
    users["sparkd__secretFile"] = str(private(tmp_path / "secret", b"x" * 32))
    (found,) = problems("master", LOCAL, opts(**GCM, **users, master__useAppNameAsAppId__enabled="true"))
    assert "users must not choose application ids" in found


def test_separate_users_reach_the_master_its_scheduler_and_the_worker(tmp_path):
    files = {"sparkd__web__usersFile": private(tmp_path / "users", b""), "sparkd__secretFile": private(tmp_path / "secret", b"x" * 32)}
    environment = opts(**GCM, **files, sparkd__separateUsers="true", **{LAUNCHER.removeprefix("spark."): tmp_path / "launcher"})
    master, worker = load_master_settings(LOCAL, environment), load_worker_settings([URL], environment)
    assert (master.separate_users, master.policy.separate_users, worker.separate_users) == (True, True, True)
