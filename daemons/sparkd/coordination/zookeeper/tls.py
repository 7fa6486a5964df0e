"""The TLS context for connections to ZooKeeper."""

from __future__ import annotations

import ssl

from ...settings import RecoverySettings
from ...util.tls import client_context
from ..api import Misconfigured


def load_zookeeper_tls_context(settings: RecoverySettings) -> ssl.SSLContext | None:
    """Load the files of spark.sparkd.zookeeper.tls.*, and return their context, or None if TLS is off. Raises Misconfigured."""
    tls = settings.zookeeper_tls
    if tls is None:
        return None
    try:
        return client_context(tls.ca_file, tls.key_file)
    except OSError as error:
        raise Misconfigured(
            f"cannot load spark.sparkd.zookeeper.tls.caFile ({tls.ca_file}) and keyFile ({tls.key_file}): {error}"
        ) from None
