"""Build the settings for authentication and TLS, and validate the files that they name. Errors are recorded in the ParsedConfig."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

from ..settings import OidcSettings, SparkAuth, TlsFiles
from . import files, oidc
from . import security_keys as keys
from . import values as v
from .keys import JWS_KEY
from .sources import ParsedConfig


def read_spark_auth(found: ParsedConfig) -> SparkAuth | None:
    """Return the settings of Spark's RPC authentication, or None if it is off."""
    if not found.parsed_value(keys.AUTHENTICATE):
        return None
    secret = found.parsed_value(keys.AUTH_SECRET) or ""
    if not found.parsed_value(keys.CRYPTO):
        return SparkAuth(secret, "sasl")
    return SparkAuth(
        secret,
        cipher="gcm" if (found.parsed_value(keys.CIPHER) or "").lower() == keys.GCM.lower() else "ctr",
        version=2 if found.parsed_value(keys.ENGINE_VERSION) == "2" else 1,
        sasl_fallback=bool(found.parsed_value(keys.SASL_FALLBACK)),
    )


def read_web_tls_files(found: ParsedConfig) -> TlsFiles | None:
    """Return the TLS files of the web UI and the REST server, or None if they use plain HTTP."""
    if not found.parsed_value(keys.WEB_KEY_FILE):
        _warn_if_set_without_effect(found, keys.WEB_CA_FILE, keys.WEB_KEY_FILE)
        return None
    if found.role == "worker" and not found.parsed_value(keys.WEB_CA_FILE):
        found.record_error(keys.WEB_KEY_FILE, f"needs {keys.WEB_CA_FILE}, because a worker verifies the leader's client certificate")
    return _validated_tls_files(found, keys.WEB_CA_FILE, keys.WEB_KEY_FILE)


def read_zookeeper_tls_files(found: ParsedConfig) -> TlsFiles | None:
    """Return the TLS files for ZooKeeper, or None if connections to ZooKeeper are unencrypted."""
    if found.parsed_value(keys.ZOOKEEPER_TLS):
        return _validated_tls_files(found, keys.ZOOKEEPER_CA_FILE, keys.ZOOKEEPER_KEY_FILE)
    if not found.is_set_explicitly(keys.ZOOKEEPER_TLS):
        for name in (keys.ZOOKEEPER_CA_FILE, keys.ZOOKEEPER_KEY_FILE):
            _warn_if_set_without_effect(found, name, keys.ZOOKEEPER_TLS)
    return None


def validated_users_file_path(found: ParsedConfig) -> Path | None:
    """Return the file that lists the web UI's users, or None if no login is required."""
    path = _configured_path(found, keys.USERS_FILE)
    if path is None:
        if found.parsed_value(keys.WEB_KEY_FILE):
            found.notes.append(
                f"{keys.WEB_KEY_FILE} is set without {keys.USERS_FILE}, so any client can open the web UIs of workers and applications "
                f"through the master's reverse proxy, which presents the master's certificate; set {keys.USERS_FILE} to require a login"
            )
        return None
    try:
        files.read_private_bytes(path)
    except files.FileProblem as error:
        found.record_error(keys.USERS_FILE, str(error))
    if not found.parsed_value(keys.WEB_KEY_FILE):
        found.notes.append(f"{keys.USERS_FILE} is set without {keys.WEB_KEY_FILE}, so passwords reach the master unencrypted")
    return path


def read_separate_users_flag(found: ParsedConfig) -> bool:
    """Return whether each user has a secret and an account."""
    if not found.parsed_value(keys.SEPARATE_USERS):
        return False
    for name in (keys.CRYPTO, keys.USERS_FILE if found.role == "master" else keys.LAUNCHER):
        if not found.parsed_value(name):
            found.record_error(keys.SEPARATE_USERS, f"needs {name}")
    if not found.parsed_value(name := "spark.sparkd.secretFile") and not found.parsed_value("SPARKD_SECRET"):
        found.record_error(
            keys.SEPARATE_USERS, f"needs {name}; otherwise any job could register as a worker and receive the users' secrets"
        )
    if found.role == "master" and found.parsed_value(by_name := "spark.master.useAppNameAsAppId.enabled"):
        found.record_error(by_name, f"with {keys.SEPARATE_USERS}, users must not choose application ids; set it to false")
    return True


def read_oidc_settings(found: ParsedConfig) -> OidcSettings | None:
    """Return the settings of the OpenID Connect provider, or None. Each download reads the CA file, so the file cannot prevent startup."""
    if not found.parsed_value(oidc.ISSUER):
        return None
    for name in (oidc.AUDIENCE, keys.USERS_FILE):
        if not found.parsed_value(name):
            found.record_error(oidc.ISSUER, f"needs {name}")
    return OidcSettings(**found.settings_class_arguments(OidcSettings), ca_file=_configured_path(found, oidc.CA_FILE))


def read_token_key(found: ParsedConfig) -> bytes:
    """Return the key that signs bearer tokens, or b"" if there is none."""
    path = _configured_path(found, keys.REST_KEY_FILE)
    if path is None:
        return found.parsed_value(JWS_KEY) or b""
    try:
        # openssl wraps a long key after 64 characters.
        return v.parse_token_key("".join(files.read_secret(path).decode(errors="replace").split()))
    except files.FileProblem as error:
        found.record_error(keys.REST_KEY_FILE, str(error))
    except ValueError as error:
        found.record_error(keys.REST_KEY_FILE, f"the file must contain {error}")
    return b""


def _configured_path(found: ParsedConfig, name: str) -> Path | None:
    text = found.parsed_value(name)
    return Path(text).absolute() if text else None


def _warn_if_set_without_effect(found: ParsedConfig, name: str, needed: str) -> None:
    if found.parsed_value(name):
        found.notes.append(f"{name} (from {found.settings[name].source}) has no effect without {needed}")


def _validated_tls_files(found: ParsedConfig, ca_name: str, key_name: str) -> TlsFiles:
    """Return the files that two keys name. Load them once, so that an unusable file prevents startup."""
    import ssl

    from ..util.tls import certificate_validity_period

    tls = TlsFiles(_configured_path(found, ca_name), _configured_path(found, key_name))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        if tls.ca_file:
            files.read_config_text(tls.ca_file)
            context.load_verify_locations(tls.ca_file)
    except files.FileProblem as error:
        found.record_error(ca_name, str(error))
    except OSError:
        found.record_error(ca_name, "the file must contain at least one CA certificate in PEM format")
    try:
        if tls.key_file:
            files.read_secret(tls.key_file)
            context.load_cert_chain(tls.key_file, password="")  # Without a password argument, OpenSSL would prompt on the terminal.
    except files.FileProblem as error:
        found.record_error(key_name, str(error))
    except OSError:
        found.record_error(key_name, "the file must contain an unencrypted private key and the matching certificate chain in PEM format")
    # This is only a warning, because a CA file may contain an unused certificate, and a wrong clock may be corrected soon.
    for name, path in ((ca_name, tls.ca_file), (key_name, tls.key_file)):
        if (period := certificate_validity_period(path)) and not period[0] <= datetime.now(UTC) <= period[1]:
            state, when = ("expired on", period[1]) if period[1] < datetime.now(UTC) else ("is not valid before", period[0])
            found.notes.append(
                f"{name} ({path}) contains a certificate that {state} {when:%Y-%m-%d %H:%M} UTC, so TLS connections that use it fail; "
                "replace the certificate, or correct this host's clock"
            )
    return tls
