"""Derive the rotation limits for executor logs from spark.executor.logs.rolling.*, with spark.sparkd.log.* as defaults. No I/O.

As in Spark, an invalid value is reported and then ignored.
Source: org.apache.spark.util.logging.{FileAppender, RollingFileAppender, RollingPolicy} of Spark 4.3.
"""

from __future__ import annotations

import math

from ..settings import LogLimits
from ..shared import byte_sizes
from .sources import ParsedConfig

STRATEGY, SIZE, INTERVAL, RETAINED = (
    f"spark.executor.logs.rolling.{name}" for name in ("strategy", "maxSize", "time.interval", "maxRetainedFiles")
)
LEAST_BYTES = 81920  # SizeBasedRollingPolicy.MINIMUM_SIZE_BYTES
LEAST_S = 60  # TimeBasedRollingPolicy.MINIMUM_INTERVAL_SECONDS
INTERVALS = {"daily": 86400, "hourly": 3600, "minutely": 60}
MOST_KEPT = 500  # Maximum number of rotated files, because the web UI opens all of them to display a log.


def executor_log_limits(found: ParsedConfig, usual: LogLimits) -> LogLimits:
    """Return the log limits for executors, based on the general limits `usual`. Invalid values add a warning to `found`."""
    strategy = str(found.parsed_value(STRATEGY) or "").lower()
    if strategy == "size":
        try:
            size = max(LEAST_BYTES, byte_sizes.parse_size(found.parsed_value(SIZE)))
        except ValueError as error:
            return _warn_and_use_defaults(found, SIZE, str(error), usual)
        # By default, Spark keeps all rotated files. sparkd limits their number instead. The files together hold about as many bytes as
        # the general log limits (`usual`) allow.
        as_much = math.ceil(usual.max_bytes * (usual.keep + 1) / size)
        return LogLimits(size, min(_max_retained_files(found) or max(as_much, usual.keep), MOST_KEPT))
    if strategy == "time":
        text = str(found.parsed_value(INTERVAL)).lower()
        seconds = INTERVALS.get(text) or (int(text) if text.isascii() and text.isdigit() else 0)
        if not seconds:
            return _warn_and_use_defaults(found, INTERVAL, "daily, hourly, minutely, or a number of seconds", usual)
        return LogLimits(usual.max_bytes, min(_max_retained_files(found) or usual.keep, MOST_KEPT), max(LEAST_S, seconds))
    return _warn_and_use_defaults(found, STRATEGY, "size or time", usual) if strategy else usual


def _max_retained_files(found: ParsedConfig) -> int:
    """Return the configured number of rotated files to keep, or 0 if it is not set."""
    text = str(found.parsed_value(RETAINED) or "")
    return int(text) if text.isascii() and text.isdigit() else 0


def _warn_and_use_defaults(found: ParsedConfig, name: str, allowed: str, usual: LogLimits) -> LogLimits:
    found.warn_invalid_value(name, allowed)
    return usual
