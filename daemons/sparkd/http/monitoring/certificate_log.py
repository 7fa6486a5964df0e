"""Logs the approaching expiry of the certificates that a daemon has loaded."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Mapping
from pathlib import Path

from ...settings import TlsFiles
from ...shared.expiry import DAY_S, Lifetime
from ...util.tls import certificate_validity_period

log = logging.getLogger(__name__)

FIX = "run site.yml; if you supplied the certificate or its CA, replace it first"


async def log_expiry_daily(*uses: TlsFiles | None) -> None:
    """Log each expiring file now, and then once a day. The files are read once, because a daemon does not reload its certificates."""
    lifetimes = {}
    for tls in filter(None, uses):
        for file in filter(None, (tls.key_file, tls.ca_file)):
            period = certificate_validity_period(file)
            if period is not None:
                lifetimes[file] = Lifetime(period[0].timestamp(), period[1].timestamp())
    while lifetimes:
        _log_expiring_certificates(lifetimes, time.time())
        await asyncio.sleep(DAY_S)


def _log_expiring_certificates(lifetimes: Mapping[Path, Lifetime], now_s: float) -> None:
    for file, lifetime in lifetimes.items():
        until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(lifetime.end_s))
        if lifetime.end_s <= now_s:
            log.error("event=certificate_expired file=%s until=%s fix=%r", file, until, FIX)
        elif lifetime.expires_soon(now_s):
            log.warning("event=certificate_expires file=%s until=%s fix=%r", file, until, FIX)
