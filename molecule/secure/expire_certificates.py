"""Replace the PEM certificates in lab containers with expired copies. The first argument is a master, and the others are all hosts."""

from __future__ import annotations

import json
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key


def execute(host: str, *command: str, stdin: bytes = b"") -> bytes:
    """Run a command in a container and return its output."""
    return subprocess.check_output(["podman", "exec", "-i", host, *command], input=stdin)


def main(master: str, *hosts: str) -> None:
    """Sign each certificate again with the cluster's CA, and print its path."""
    keys: dict[x509.Name, Any] = {}
    for path in execute(master, "grep", "-rl", "PRIVATE KEY", "/etc/spark-ha/ca").decode().split():
        text = execute(master, "cat", path)
        keys[x509.load_pem_x509_certificate(text).subject] = load_pem_private_key(text, None)
    for host in hosts:
        for entry in json.loads(execute(host, "sh", "-c", "cat /etc/spark-ha/*/expiry.json"))["certificates"]:
            text = execute(host, "cat", entry["path"])
            old, end = x509.load_pem_x509_certificate(text), datetime.now(UTC) - timedelta(hours=1)
            if old.subject not in keys:
                fields = (old.issuer, old.subject, old.public_key(), old.serial_number, old.not_valid_before_utc, end, list(old.extensions))
                new = x509.CertificateBuilder(*fields).sign(keys[old.issuer], SHA256())
                execute(host, "tee", entry["path"], stdin=text.replace(old.public_bytes(Encoding.PEM), new.public_bytes(Encoding.PEM)))
                sys.stdout.write(f"{host}:{entry['path']}\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
