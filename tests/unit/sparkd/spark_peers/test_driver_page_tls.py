"""The master reads a driver's Spark version from a web UI that requires a client certificate."""

from __future__ import annotations

import asyncio
import ssl
from pathlib import Path

import pytest
from aiohttp import web
from support.certificates import Authority

from sparkd.settings import TlsFiles
from sparkd.spark_peers import driver_page
from sparkd.util.tls import server_context


@pytest.mark.parametrize("redirected", [False, True])
@pytest.mark.parametrize(("server_ca", "client_ca", "expected"), [("ca", "ca", "3.4"), ("other", "ca", ""), ("ca", "other", "")])
def test_version_is_read_only_with_trusted_certificates(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, redirected: bool, server_ca: str, client_ca: str, expected: str
) -> None:
    monkeypatch.setattr(driver_page, "AGAIN_S", 0.0)
    monkeypatch.setattr(driver_page, "OPEN_S", 3600.0)  # A rejected certificate must not be retried until this timeout.
    authorities = {name: Authority(tmp_path, name) for name in ("ca", "other")}
    context = server_context(authorities[server_ca].issue("driver", ["laptop.invalid"]), authorities["ca"].file)
    context.verify_mode = ssl.CERT_REQUIRED
    tls = TlsFiles(authorities["ca"].file, authorities[client_ca].issue("master"))

    async def main() -> str:
        async def handle(request: web.BaseRequest) -> web.Response:
            if request.secure:
                return web.json_response({"spark": "3.4.4"})
            return web.Response(status=302, headers={"Location": f"https://elsewhere.invalid:{secure.port}{request.path}"})

        runner = web.ServerRunner(web.Server(handle))
        await runner.setup()
        plain, secure = web.TCPSite(runner, "127.0.0.1", 0), web.TCPSite(runner, "127.0.0.1", 0, ssl_context=context)
        try:
            await plain.start()
            await secure.start()
            async with asyncio.timeout(60):
                port = plain.port if redirected else secure.port
                return await driver_page.fetch_spark_version_from_web_ui("127.0.0.1", port, ("3.4", "3.5"), tls, not redirected)
        finally:
            await runner.cleanup()

    assert asyncio.run(main()) == expected
