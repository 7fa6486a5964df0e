"""The configuration keys for authentication and encryption, and the rules for combining them. No I/O.

Source: org.apache.spark.{SecurityManager, SparkConf.validateSettings}, org.apache.spark.network.util.TransportConf.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ..settings import WorkerSettings
from . import values as v
from .key import Field, Key, M, W, not_applicable_key, rejected_key

AUTHENTICATE = "spark.authenticate"
AUTH_SECRET = "spark.authenticate.secret"  # noqa: S105 This is the name of a key.
CRYPTO = "spark.network.crypto.enabled"
CIPHER = "spark.network.crypto.cipher"
ENGINE_VERSION = "spark.network.crypto.authEngineVersion"
SASL_FALLBACK = "spark.network.crypto.saslFallback"
WEB_KEY_FILE = "spark.sparkd.web.tls.keyFile"
WEB_CA_FILE = "spark.sparkd.web.tls.caFile"
USERS_FILE = "spark.sparkd.web.usersFile"
SEPARATE_USERS = "spark.sparkd.separateUsers"
LAUNCHER = "spark.sparkd.worker.launcher"
REST_KEY_FILE = "spark.sparkd.rest.keyFile"
ZOOKEEPER_TLS = "spark.sparkd.zookeeper.tls.enabled"
ZOOKEEPER_CA_FILE = "spark.sparkd.zookeeper.tls.caFile"
ZOOKEEPER_KEY_FILE = "spark.sparkd.zookeeper.tls.keyFile"

GCM, CTR = "AES/GCM/NoPadding", "AES/CTR/NoPadding"

_USE_AES = f"set {CRYPTO}=true instead, which encrypts with AES"
_WEAK_SASL = f"SASL encryption offers only DES, 3DES and RC4; {_USE_AES}"
#: The settings that a daemon rejects if spark.authenticate is on, with the reasons.
_REJECTED_WITH_AUTHENTICATION = {
    "spark.ssl.rpc.enabled": f"sparkd has no TLS for Spark's RPC, which Spark 3 lacks too; {_USE_AES}",
    "spark.authenticate.enableSaslEncryption": _WEAK_SASL,
    "spark.network.sasl.serverAlwaysEncrypt": _WEAK_SASL,
}
_NO_KEY_STORES = f"sparkd does not read Java key stores; set {WEB_KEY_FILE} for the daemons, and spark.ssl.ui.* for applications"

SPARK_AUTHENTICATION = (
    Key(
        AUTHENTICATE,
        f"whether all peers of Spark's RPC, such as applications and spark-submit, must authenticate with {AUTH_SECRET}",
        "false",
        v.parse_boolean,
        better="cluster-mode drivers receive the secret, which Apache's Worker removes from their settings",
    ),
    Key(AUTH_SECRET, f"secret that daemons and applications share; required by {AUTHENTICATE}", secret=True),
    Key(CRYPTO, f"whether Spark's RPC is encrypted with AES; requires {AUTHENTICATE}. If false, peers use SASL", "false", v.parse_boolean),
    Key(CIPHER, f"{GCM} (recommended) or {CTR}; daemons and applications must use the same cipher", CTR),
    Key(ENGINE_VERSION, "version of the key derivation, 1 or 2 (recommended); daemons and applications must use the same version", "1"),
    Key(SASL_FALLBACK, f"whether peers may use unencrypted SASL although {CRYPTO} is set", "true", v.parse_boolean),
    *(
        not_applicable_key(
            name, f"does nothing without {AUTHENTICATE}, and is rejected with it: {_WEAK_SASL}", "false", shared=True, same=True
        )
        for name in ("spark.authenticate.enableSaslEncryption", "spark.network.sasl.serverAlwaysEncrypt")
    ),
    not_applicable_key("spark.sparkd.requireEncryption", "masters and workers always encrypt the connection between them"),
)

WEB_SECURITY = (
    Key(
        WEB_KEY_FILE,
        "PEM file with the daemon's private key and certificate chain. If set, the web UI and the REST server use HTTPS, and "
        "spark.ui.reverseProxy is on",
    ),
    Key(
        WEB_CA_FILE,
        "PEM file with the CA certificates that verify the web certificates of other daemons and of applications; required on a worker "
        "that uses HTTPS",
        shown="the system's CA certificates",
    ),
    Key(
        USERS_FILE,
        "file with a line `name:bcrypt-hash:role` for each user, where the role is viewer or operator. If set, the web UI and the REST "
        "server require a login or a token, and the workers' web UIs admit only the leader. Changes take effect without a restart",
        roles=M,
    ),
    Key(
        SEPARATE_USERS,
        f"whether each user in {USERS_FILE} has a Spark secret and a Unix account of their own. Masters and workers must agree",
        "false",
        v.parse_boolean,
    ),
    Key(
        LAUNCHER,
        f"socket of the launcher, which starts each driver and executor in a systemd unit. Memory limits and {SEPARATE_USERS} need it",
        Field(WorkerSettings, "launcher"),
        roles=W,
    ),
    Key(
        "spark.sparkd.worker.shuffleSecrets",
        f"with {SEPARATE_USERS}, the directory in which the worker stores each application's secret for the shuffle service. It must "
        "be setgid, and its group can read the executors' scratch files. The worker does not start the service itself",
        Field(WorkerSettings, "shuffle_secrets"),
        roles=W,
    ),
    Key(REST_KEY_FILE, "file with the key that signs bearer tokens, in Base64URL; takes precedence over JWSFilter's secretKey", roles=M),
    rejected_key("spark.ssl.enabled", _NO_KEY_STORES, "false"),
    rejected_key("spark.ssl.standalone.enabled", _NO_KEY_STORES, "false"),
    not_applicable_key("spark.ssl.ui.*", f"read by applications; the daemons use {WEB_KEY_FILE}", shared=True, same=True),
    not_applicable_key("spark.ssl.historyServer.*", "read by the history server", shared=True, same=True),
    rejected_key("spark.ui.filters", f"sparkd cannot load Java servlet filters; set {USERS_FILE} to require a login", harmless=("",)),
    rejected_key("spark.acls.enable", f"sparkd has roles instead of Spark's access control lists; set {USERS_FILE}", "false"),
)

ZOOKEEPER_SECURITY = (
    Key(ZOOKEEPER_TLS, "whether to connect to ZooKeeper with TLS", "false", v.parse_boolean, M),
    Key(
        ZOOKEEPER_CA_FILE,
        "PEM file with the CA certificates that verify ZooKeeper's servers; each server's certificate must contain its name or address "
        "from spark.deploy.zookeeper.url",
        roles=M,
        shown="the system's CA certificates",
    ),
    Key(ZOOKEEPER_KEY_FILE, "PEM file with the master's private key and client certificate for ZooKeeper", roles=M, shown="none"),
    rejected_key(
        "zookeeper.client.secure",
        f"sparkd does not use the Java ZooKeeper client, so the connection would be unencrypted; set {ZOOKEEPER_TLS} instead",
        "false",
        roles=M,
    ),
)


def find_auth_conflicts(texts: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield each key whose value conflicts with the other authentication settings, and the reason. `texts` maps keys to unparsed values."""

    def normalized_value(name: str) -> str:
        return texts.get(name, "").strip().lower()

    if normalized_value(AUTHENTICATE) != "true":
        if normalized_value(CRYPTO) == "true":
            yield CRYPTO, f"needs {AUTHENTICATE}=true, because the encryption keys are derived from {AUTH_SECRET}"
        return
    if not normalized_value(AUTH_SECRET):
        yield AUTHENTICATE, f"needs {AUTH_SECRET}, with the same value as the applications; generate one with: openssl rand -hex 32"
    for name, reason in _REJECTED_WITH_AUTHENTICATION.items():
        if normalized_value(name) == "true":
            yield name, f"not supported: {reason}"
    if normalized_value(CRYPTO) == "true":
        if normalized_value(CIPHER) not in ("", GCM.lower(), CTR.lower()):
            yield CIPHER, f"not valid; allowed: {GCM} or {CTR}"
        if normalized_value(ENGINE_VERSION) not in ("", "1", "2"):
            yield ENGINE_VERSION, "not valid; allowed: 1 or 2"
