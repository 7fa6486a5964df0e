"""Find the services of this host that accept clients without TLS or without credentials, and read the state of certificates and secrets."""

from __future__ import annotations

import hashlib
import json
import socket
import ssl
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from ..install.access.secret_versions import VERSIONS_FILE, parse_versions, rotation_target_version
from ..probes import pages
from ..untrusted_files import LIMIT, open_file, read_text_or_empty

#: The role `certificates` writes this file on each host of a secure cluster. All users can read it.
EXPIRY_FILE = Path("/etc/spark-ha/tls/expiry.json")
#: Master and ZooKeeper hosts have this file from the start of a switch until all services run again.
SWITCH_MARKER = "/var/lib/spark-ha/switching"
#: Stored by 0.7.0 or earlier: when security was turned on, the masters got the SHA-256 of each secret that submitted code could read.
OPEN_SECRETS_FILE = Path("/etc/spark-master/open-secrets.json")
#: When separate users are turned on, the masters get this file, which has the same format.
SHARED_SECRETS_FILE = OPEN_SECRETS_FILE.with_name("shared-secrets.json")
#: For each HTTP service, a path that requires credentials on a secure cluster and has a short response.
PATHS = {"master": "/json/status", "rest": "/v1/submissions/status/none", "worker": "/json/", "history": "/api/v1/version"}
UNENCRYPTED, UNAUTHENTICATED = "unencrypted", "unauthenticated"


def read_certificate_expiries(root: Path = Path("/")) -> list[dict[str, Any]]:
    """Return the path, the expiry time and the renewal time of each certificate file. An open cluster has no certificates."""
    try:
        entries = json.loads((root / EXPIRY_FILE.relative_to("/")).read_text(encoding="utf-8"))["certificates"]
        return [{"path": str(one["path"]), "not_after": int(one["not_after"]), "renew_after": int(one["renew_after"])} for one in entries]
    except (OSError, ValueError, KeyError, TypeError):
        return []


def find_unrotated_secrets(now_s: float, file: Path | None = None) -> list[str]:
    """Return the names of the secrets in `file` (default: OPEN_SECRETS_FILE) that are still valid."""

    def read_valid_secret_values(name: str) -> list[str]:
        text = OPEN_SECRETS_FILE.with_name("rest.keys" if name == "rest" else f"{name}.secret").read_text(encoding="utf-8").strip()
        if name != "rest":
            return [text]
        # A replaced REST key is followed by the time at which it expires.
        return [words[0] for words in map(str.split, text.splitlines()) if len(words) == 1 or float(words[1]) > now_s]

    try:
        digests = json.loads((file or OPEN_SECRETS_FILE).read_text(encoding="utf-8"))
        return [
            name
            for name in digests
            if any(hashlib.sha256(value.encode()).hexdigest() == digests[name] for value in read_valid_secret_values(name))
        ]
    except (OSError, ValueError):
        return []


def _read_secret_versions_file(state_dir: str) -> str:
    try:
        with open_file(Path(state_dir, VERSIONS_FILE), root_only=True) as file:
            return str(file.read(LIMIT).decode(errors="replace"))
    except OSError:
        return ""


def read_secret_versions(state_dir: str) -> dict[str, int]:
    """Return the version of each secret that this host last received."""
    return dict(parse_versions(_read_secret_versions_file(state_dir)))


def is_rotation_unfinished(state_dir: str) -> bool:
    """Return whether this host has not yet received the last step of a rotation of the cluster secret."""
    return bool(rotation_target_version(_read_secret_versions_file(state_dir)))


def hash_trusted_cas() -> dict[str, str]:
    """Return the SHA-256 of the CA certificates that this host trusts, by kind of CA."""
    texts = {kind: read_text_or_empty(pages.ACCESS_DIR / f"{kind}-ca.pem") for kind in ("web", "zookeeper")}
    return {kind: hashlib.sha256(text.encode()).hexdigest() for kind, text in texts.items() if text}


def _create_unverified_tls_context() -> ssl.SSLContext:
    """Return a context that accepts any server, so that a service with an invalid certificate is still checked."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


def probe_http_tls_and_auth(address: str, port: int, path: str, timeout_s: float) -> str:
    """Send a request without credentials. Return UNENCRYPTED, UNAUTHENTICATED, or "" if the service rejects it or is down."""
    try:
        response = pages.send_get_request(
            pages.join_endpoint(address, port), path, timeout_s, pages.PAGE_LIMIT, _create_unverified_tls_context()
        )
    except pages.PageError:
        return ""
    if not response.encrypted:
        return UNENCRYPTED
    return UNAUTHENTICATED if response.status == 200 else ""


def probe_zookeeper_encryption(address: str, port: int, timeout_s: float) -> str:
    """Return UNENCRYPTED if a ZooKeeper server responds to a plain command, and "" otherwise."""
    # A TLS server logs an error for each plain connection, so the plain command is sent only after a failed handshake.
    try:
        context = _create_unverified_tls_context()
        context.load_cert_chain(pages.ACCESS_DIR / "zookeeper.pem")
        with socket.create_connection((address, port), timeout_s) as connection, context.wrap_socket(connection):
            return ""
    except OSError:
        pass
    try:
        with socket.create_connection((address, port), timeout_s) as connection:
            # The newline completes the 5 bytes of a TLS record header, so that a TLS server closes the connection instead of waiting.
            connection.sendall(b"srvr\n")
            return UNENCRYPTED if connection.recv(1).isalpha() else ""
    except OSError:
        return ""


def find_unprotected_services(address: str, ports: Mapping[str, Any], timeout_s: float) -> list[dict[str, Any]]:
    """Return the unprotected services. ``ports`` maps "zookeeper" and the keys of PATHS to ports. A port of 0 is skipped."""

    def probe_service_protection(service: str, port: int) -> dict[str, Any]:
        if service == "zookeeper":
            return {"service": service, "port": port, "exposure": probe_zookeeper_encryption(address, port, timeout_s)}
        return {"service": service, "port": port, "exposure": probe_http_tls_and_auth(address, port, PATHS[service], timeout_s)}

    with ThreadPoolExecutor(max_workers=len(PATHS) + 1) as pool:
        results = [pool.submit(probe_service_protection, service, int(port)) for service, port in ports.items() if int(port)]
    return [result.result() for result in results if result.result()["exposure"]]
