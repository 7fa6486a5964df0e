"""Short-lived ZooKeeper sessions for command-line tools that work without a master."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TypeVar

from ...settings import RecoverySettings
from ..api import Misconfigured, StoreUnavailable
from . import layout
from .client import Bridge, BridgeError, Denied
from .tls import load_zookeeper_tls_context

T = TypeVar("T")


async def run_in_session(settings: RecoverySettings, timeout_s: float, work: Callable[[Bridge, layout.StoreLocation], Awaitable[T]]) -> T:
    """Connect within `timeout_s`, return the result of `work`, and disconnect. Raises StoreUnavailable, Misconfigured."""
    place = layout.parse_store_location(settings.zookeeper_url, settings.zookeeper_dir)
    connected, tls = asyncio.Event(), load_zookeeper_tls_context(settings)
    bridge = Bridge(
        place.hosts,
        settings.session_timeout_s,
        settings.zookeeper_secret,
        lambda state: connected.set() if state == "CONNECTED" else None,
        tls,
    )
    bridge.start()
    try:
        try:
            async with asyncio.timeout(timeout_s):
                await connected.wait()
        except TimeoutError:
            if tls and bridge.client.tls_error:
                raise StoreUnavailable(f"TLS to ZooKeeper failed at {bridge.client.tls_error}") from None
            raise StoreUnavailable(f"ZooKeeper ({place.hosts}) did not respond within {timeout_s:g} s") from None
        return await work(bridge, place)
    except Denied:
        raise Misconfigured(
            f"ZooKeeper denies access to {place.base}: set spark.sparkd.zookeeper.secretFile to the secret that it was created with"
        ) from None
    except BridgeError as error:
        raise StoreUnavailable(f"ZooKeeper ({place.hosts}): {type(error).__name__} {error}") from None
    finally:
        await bridge.close(1.0)
