"""An OpenID Connect provider on loopback that serves its discovery document and its keys, and signs tokens."""

from __future__ import annotations

import contextlib
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

import jwt
from aiohttp import web
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from sparkd.settings import OidcSettings
from sparkd.util.tls import server_context
from support.certificates import Authority

DISCOVERY = "/.well-known/openid-configuration"


def load_signing_key(key: ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey | str, algorithm: str) -> jwt.PyJWK:
    """Return a private key or an HMAC secret in the form that jwt.encode needs."""
    return jwt.PyJWK(jwt.get_algorithm_by_name(algorithm).to_jwk(key, as_dict=True), algorithm)


class Provider:
    """`requests` lists the requested paths. `handlers` replaces the response for a path."""

    def __init__(self, directory: Path) -> None:
        directory.mkdir()
        self.ca = Authority(directory)
        self.issuer = ""
        self.requests: list[str] = []
        self.handlers: dict[str, Callable[[], Awaitable[web.Response]]] = {}
        self.rotate("first")

    def rotate(self, key_id: str) -> None:
        self.key_id, self.key = key_id, ec.generate_private_key(ec.SECP256R1())

    def public_key(self) -> dict:
        return jwt.algorithms.ECAlgorithm.to_jwk(self.key.public_key(), as_dict=True) | {"kid": self.key_id}

    def settings(self) -> OidcSettings:
        return OidcSettings(self.issuer, "spark", viewer_groups=("staff",), operator_groups=("ops",), ca_file=self.ca.file)

    def token(self, email: object = "ada@example.org", **changes: object) -> str:
        """Return a valid token. A claim with the value None is omitted."""
        now = int(time.time())
        claims = {"iss": self.issuer, "aud": "spark", "iat": now - 5, "exp": now + 3600, "email": email, "email_verified": True} | changes
        present = {name: value for name, value in claims.items() if value is not None}
        return jwt.encode(present, load_signing_key(self.key, "ES256"), headers={"kid": self.key_id})

    async def _respond(self, request: web.Request) -> web.Response:
        self.requests.append(request.path)
        if handler := self.handlers.get(request.path):
            return await handler()
        discovery = {"issuer": self.issuer, "jwks_uri": f"{self.issuer}/keys"}
        return web.json_response(discovery if request.path == DISCOVERY else {"keys": [self.public_key()]})

    @contextlib.asynccontextmanager
    async def serving(self) -> AsyncIterator[Provider]:
        app = web.Application()
        app.router.add_get("/{path:.*}", self._respond)
        runner = web.AppRunner(app, shutdown_timeout=0.01)
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=server_context(self.ca.issue("provider"))).start()
        self.issuer = f"https://127.0.0.1:{runner.addresses[0][1]}"
        try:
            yield self
        finally:
            await runner.cleanup()
