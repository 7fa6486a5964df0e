"""The signing keys of an OpenID Connect provider, cached in memory and in a file so that tokens stay usable while the provider is down.

Source: OpenID Connect Discovery 1.0 section 4, RFC 7517 (JWK).
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import aiohttp
import jwt

from ...coordination import files
from ...settings import OidcSettings
from ...util.tasks import Tasks
from ...util.tls import client_context, system_ca_context

log = logging.getLogger(__name__)

#: Only asymmetric algorithms are allowed, because the keys are public.
ALGORITHMS = ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA")
FILE_NAME = "oidc-keys.json"
#: Maximum bytes of a provider's document, and maximum number of its keys that are used.
DOCUMENT_LIMIT, KEY_LIMIT = 512 * 1024, 32
#: Seconds that both downloads may take together.
TIMEOUT_S = 5.0
#: Seconds between routine downloads, which remove withdrawn keys, and minimum seconds between any two downloads.
REFRESH_S, MIN_INTERVAL_S = 300.0, 30.0


def parse_signing_keys(key_set: Any) -> list[jwt.PyJWK]:
    """Return the public signing keys in a JWK set, and skip all other entries. Raises ValueError if the value is not a JWK set."""
    if not isinstance(key_set, dict) or not isinstance(key_set.get("keys"), list):
        raise ValueError("the key document has no list of keys")
    found = []
    for entry in key_set["keys"]:
        if isinstance(entry, dict) and entry.get("use", "sig") == "sig" and "d" not in entry:
            with contextlib.suppress(jwt.PyJWTError, ValueError, TypeError, KeyError):
                found.append(jwt.PyJWK(entry))
    return [key for key in found if key.algorithm_name in ALGORITHMS][:KEY_LIMIT]


async def _download_json(session: aiohttp.ClientSession, url: object) -> dict[str, Any]:
    """Return the JSON object at an HTTPS URL. Raises ValueError or aiohttp.ClientError."""
    if not isinstance(url, str) or not url.startswith("https://"):
        raise ValueError(f"{url!r} is not an HTTPS URL")
    async with session.get(url, allow_redirects=False, headers={"Accept-Encoding": "identity"}) as response:
        if response.status != 200:
            raise ValueError(f"{url} responded with status {response.status}")
        body = bytearray()
        async for chunk in response.content.iter_any():
            body += chunk
            if len(body) > DOCUMENT_LIMIT:
                raise ValueError(f"{url} is larger than {DOCUMENT_LIMIT} bytes")
    if not isinstance(found := await asyncio.to_thread(json.loads, body), dict):
        raise ValueError(f"{url} is not a JSON object")
    return found


class ProviderKeys:
    """The provider's last known keys (`keys`). Downloads run in `tasks`, and never delay a token whose key is known."""

    def __init__(self, settings: OidcSettings, state_dir: Path, tasks: Tasks, clock: Callable[[], float] = time.monotonic) -> None:
        self._settings, self._path, self._tasks, self._clock = settings, state_dir / FILE_NAME, tasks, clock
        self.keys: list[jwt.PyJWK] = []
        self._updating: asyncio.Task[None] | None = None
        self._next_s = float("-inf")
        self._saved = b""
        try:
            self._saved = files.read_with_limit(self._path, 8 * DOCUMENT_LIMIT) or b"{}"
            if (key_set := json.loads(self._saved).get(settings.issuer)) is not None:
                self.keys = parse_signing_keys(key_set)
        except (OSError, ValueError, AttributeError) as error:
            log.error("event=oidc_keys_unreadable file=%s why=%s", self._path, json.dumps(str(error)))

    async def refresh_periodically(self) -> None:
        """Download the keys now, and then every REFRESH_S seconds."""
        while True:
            await self.refresh_keys()
            await asyncio.sleep(REFRESH_S)

    async def refresh_keys(self) -> None:
        """Wait for a download of the keys. Any client can cause this call, so it starts at most one download in MIN_INTERVAL_S seconds."""
        if self._updating is None or (self._updating.done() and self._clock() >= self._next_s):
            self._next_s = self._clock() + MIN_INTERVAL_S
            self._updating = self._tasks.spawn(self._download_and_save_keys())
        await asyncio.wait([self._updating])

    async def _download_and_save_keys(self) -> None:
        issuer, ca_file = self._settings.issuer, self._settings.ca_file
        try:
            context = await (asyncio.to_thread(client_context, ca_file) if ca_file else asyncio.to_thread(system_ca_context))
            connector = aiohttp.TCPConnector(ssl=context)
            session = aiohttp.ClientSession(connector=connector, auto_decompress=False, trust_env=True)
            async with session, asyncio.timeout(TIMEOUT_S):
                discovery = await _download_json(session, f"{issuer.rstrip('/')}/.well-known/openid-configuration")
                if discovery.get("issuer") != issuer:
                    raise ValueError(f"the provider's issuer is {discovery.get('issuer')!r}; set spark.sparkd.oidc.issuer to that value")
                key_set = await _download_json(session, discovery.get("jwks_uri"))
            self.keys = await asyncio.to_thread(parse_signing_keys, key_set)
            await asyncio.to_thread(self._save_key_set, key_set)
        except (aiohttp.ClientError, OSError, ValueError, RecursionError) as error:
            why = json.dumps(str(error)[:500] or f"no response within {TIMEOUT_S:g} s")
            log.warning(
                "event=oidc_keys_not_updated issuer=%s ca_file=%s known_keys=%d why=%s", issuer, ca_file or "system", len(self.keys), why
            )

    def _save_key_set(self, key_set: dict[str, Any]) -> None:
        if (data := json.dumps({self._settings.issuer: key_set}).encode()) != self._saved:
            self._path.parent.mkdir(parents=True, exist_ok=True)
            files.replace_atomically(self._path, data)
            self._saved = data
