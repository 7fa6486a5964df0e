"""Parse a worker's settings for the external shuffle service (spark.shuffle.service.*). No I/O."""

from __future__ import annotations

from ..settings import ShuffleSettings
from . import values as v
from .security import read_spark_auth
from .security_keys import AUTH_SECRET
from .sources import ParsedConfig

#: Prefixes of the worker properties that are passed on to the shuffle service (org.apache.spark.network.util.TransportConf).
OF_THE_SERVICE = ("spark.shuffle.", "spark.network.", "spark.authenticate")


def parse_shuffle_settings(found: ParsedConfig) -> ShuffleSettings | None:
    """Return the shuffle service settings, or None if the service is disabled.

    An invalid value causes a warning instead of an error, because applications read the same keys.
    """
    if not _is_true(found, "spark.shuffle.service.enabled"):
        return None
    port = ShuffleSettings().port
    try:
        port = v.port(found.parsed_value("spark.shuffle.service.port") or str(port))
    except ValueError as error:
        found.warn_invalid_value("spark.shuffle.service.port", str(error))
    return ShuffleSettings(
        port,
        start=bool(found.parsed_value("spark.sparkd.worker.startShuffleService")),
        clean=_is_true(found, "spark.storage.cleanupFilesAfterExecutorExit"),
        keep_rdds=_is_true(found, "spark.shuffle.service.fetch.rdd.enabled"),
        properties=tuple(
            (name, setting.text)
            for name, setting in found.settings.items()
            if setting.is_explicit and name.startswith(OF_THE_SERVICE) and not name.startswith(AUTH_SECRET)
        ),
        auth=read_spark_auth(found),
    )


def _is_true(found: ParsedConfig, name: str) -> bool:
    return str(found.parsed_value(name)).strip().lower() == "true"
