"""Tests REST authentication: tokens that are compatible with Spark's JWSFilter, and the source address allowlist."""

from __future__ import annotations

import base64
import hashlib
import hmac
import json
import logging
from ipaddress import ip_network
from pathlib import Path
from typing import Any

import pytest
from support.daemons.http_fakes import FakeMaster, master_settings, serving

from sparkd.client.rest import Token
from sparkd.config.values import parse_token_key
from sparkd.http.security.auth import Authenticator, BadToken, sign, verify_token
from sparkd.settings import RestSettings

KEY = b"Visit https://spark.apache.org to download Apache Spark."
#: From the documentation of JWSFilter: header {"alg":"HS256","typ":"JWT"}, payload {}, signed with KEY.
SPARKS_TOKEN = "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.e30.4EKWlOkobpaAPR0J4BE0cPQ-ZD1tRQKLZp1vtE7upPw"
NOW_S = 1_000_000.0


def part(value: Any) -> str:
    raw = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(raw).rstrip(b"=").decode()


def token(header: Any, claims: Any, key: bytes = KEY, digest: Any = hashlib.sha256) -> str:
    signed = f"{part(header)}.{part(claims)}"
    return f"{signed}.{part(hmac.new(key, signed.encode(), digest).digest())}"


HS256 = {"alg": "HS256"}


def test_the_token_of_sparks_own_documentation() -> None:
    verify_token(SPARKS_TOKEN, KEY, NOW_S)


@pytest.mark.parametrize("claims", [{}, {"exp": NOW_S + 1}, {"nbf": NOW_S}, {"exp": int(NOW_S) + 1, "sub": "x"}, {"exp": None}])
def test_good_tokens(claims: dict[str, Any]) -> None:
    verify_token(sign(claims, KEY), KEY, NOW_S)
    verify_token(token(HS256, claims), KEY, NOW_S)


BAD = {
    "empty": "",
    "one part": "abc",
    "two parts": ".".join(SPARKS_TOKEN.split(".")[:2]),
    "four parts": SPARKS_TOKEN + ".x",
    "no signature": ".".join(SPARKS_TOKEN.split(".")[:2]) + ".",
    "none": f"{part({'alg': 'none'})}.{part({})}.",
    "none, signed": token({"alg": "none"}, {}),
    "HS512": token({"alg": "HS512"}, {}, digest=hashlib.sha512),
    "HS512, signed with SHA-256": token({"alg": "HS512"}, {}),
    "algorithm in small letters": token({"alg": "hs256"}, {}),
    "no algorithm": token({}, {}),
    "algorithm is a list": token({"alg": ["HS256"]}, {}),
    "critical header": token({"alg": "HS256", "crit": ["b64"], "b64": False}, {}),
    "other key": token(HS256, {}, key=b"another key of thirty-two bytes."),
    "tampered claims": token(HS256, {}).replace(part({}), part({"a": 1})),
    "tampered header": part({"alg": "HS256", "a": 1}) + token(HS256, {})[len(part(HS256)) :],
    "signature cut": SPARKS_TOKEN[:-1],
    "signature padded": SPARKS_TOKEN + "=",
    "signature with stray bits": SPARKS_TOKEN[:-1] + "x",
    "standard base64": SPARKS_TOKEN.replace("-", "+"),
    "expired": token(HS256, {"exp": NOW_S}),
    "expired long ago": token(HS256, {"exp": 1}),
    "not yet": token(HS256, {"nbf": NOW_S + 1}),
    "exp is a string": token(HS256, {"exp": "never"}),
    "exp is true": token(HS256, {"exp": True}),
    "claims are a list": token(HS256, [1]),
    "claims are no JSON": token(HS256, b"{"),
    "header is no JSON": token(b"\xff\xfe", {}),
    "not ASCII": SPARKS_TOKEN.replace("e30", "é30"),
    "too long": "a" * 9000 + "." + SPARKS_TOKEN,
    "nested too deep": token(b"[" * 5000, {}),
}


@pytest.mark.parametrize("name", BAD)
def test_bad_tokens(name: str) -> None:
    with pytest.raises(BadToken) as caught:
        verify_token(BAD[name], KEY, NOW_S)
    assert not BAD[name] or BAD[name] not in str(caught.value)


def test_empty_key_rejects_every_token() -> None:
    with pytest.raises(BadToken):
        verify_token(sign({}, b""), b"", NOW_S)


@pytest.mark.parametrize(
    ("settings", "remote", "headers", "status"),
    [
        (RestSettings(), "127.0.0.1", {}, 403),
        (RestSettings(open_to_all=True), "127.0.0.1", {}, None),
        (RestSettings(open_to_all=True), "127.0.0.1", {"Origin": "http://evil.example"}, 403),
        (RestSettings(allowed=(ip_network("10.0.0.0/8"),)), "10.1.2.3", {}, None),
        (RestSettings(allowed=(ip_network("10.0.0.0/8"),)), "::ffff:10.1.2.3", {}, None),
        (RestSettings(allowed=(ip_network("10.0.0.0/8"),)), "11.1.2.3", {}, 403),
        (RestSettings(allowed=(ip_network("10.0.0.0/8"),)), "11.1.2.3", {"X-Forwarded-For": "10.1.2.3"}, 403),
        (RestSettings(allowed=(ip_network("10.0.0.0/8"),)), "10.1.2.3", {"Origin": "null"}, 403),
        (RestSettings(allowed=(ip_network("fe80::/10"),)), "fe80::1%eth0", {}, None),
        (RestSettings(allowed=(ip_network("::/0"),)), "10.1.2.3", {}, 403),
        (RestSettings(allowed=(ip_network("0.0.0.0/0"),)), None, {}, 403),
        (RestSettings(token_key=KEY), "127.0.0.1", {}, 401),
        (RestSettings(token_key=KEY), "127.0.0.1", {"Authorization": "Basic eDp5"}, 401),
        (RestSettings(token_key=KEY), "127.0.0.1", {"Authorization": "Bearer nonsense"}, 403),
        (RestSettings(token_key=KEY), "127.0.0.1", {"Authorization": f"Bearer {SPARKS_TOKEN}"}, None),
        (RestSettings(token_key=KEY), "127.0.0.1", {"Authorization": f"bearer {SPARKS_TOKEN}"}, None),
        (RestSettings(token_key=KEY), "127.0.0.1", {"Authorization": f"Bearer {SPARKS_TOKEN}", "Origin": "http://x"}, None),
        (RestSettings(token_key=KEY, allowed=(ip_network("127.0.0.1/32"),)), "127.0.0.1", {}, None),
        # An invalid token is reported even if the source address needs no token.
        (RestSettings(token_key=KEY, allowed=(ip_network("127.0.0.1/32"),)), "127.0.0.1", {"Authorization": "Bearer x"}, 403),
    ],
)
def test_gate(settings: RestSettings, remote: str | None, headers: dict[str, str], status: int | None) -> None:
    refusal = Authenticator(settings, lambda: NOW_S).find_authentication_error(remote, headers)
    assert (refusal.status if refusal else None) == status


async def test_over_http(caplog: pytest.LogCaptureFixture) -> None:
    daemon = FakeMaster(settings=master_settings(open_to_all=False, token_key=KEY))
    good = {"Authorization": f"Bearer {SPARKS_TOKEN}"}
    with caplog.at_level(logging.INFO):
        async with serving(daemon) as client:
            for path, action in (("/v1/submissions/status/x", "ErrorResponse"), ("/v2", "ErrorResponse"), ("/sparkd/v1/leader", None)):
                reply = await client.rest(path)
                assert (reply.status, reply.headers["WWW-Authenticate"], reply.json.get("action")) == (401, "Bearer", action)
                assert (await client.rest(path, headers={"Authorization": "Bearer secret.token.x"})).status == 403
            assert (await client.rest("/sparkd/v1/leader", headers=good)).status == 200
            assert (await client.rest("/v1/submissions/status/x", headers=good)).status == 200
            assert (await client.rest("/v1/submissions/readyz")).status == 200  # Load balancers need no token.
            # The request is rejected before its body is read.
            assert (await client.rest("/v1/submissions/create", "POST", data=b"x" * 100_000)).status == 401
            assert (await client.web("/json/")).status == 200
    assert 'result=rejected detail="rest 401"' in caplog.text
    assert "secret.token" not in caplog.text and SPARKS_TOKEN not in caplog.text


NEW, OLD = "bmV3IG5ldyBuZXcgbmV3IG5ldyBuZXcgbmV3IG5ldyA", "b2xkIG9sZCBvbGQgb2xkIG9sZCBvbGQgb2xkIG9sZCA"


def bearer(key: str) -> dict[str, str]:
    """Return the Authorization header of a client with this key."""
    return Token(key=parse_token_key(key)).header(NOW_S)


class TestKeyRotation:
    """During a key rotation, the keys file lists both keys and the old key's expiry time. A master may have started with either key."""

    @pytest.fixture
    def keys(self, tmp_path: Path) -> Path:
        path = tmp_path / "rest.keys"
        path.write_text(f"{NEW}\n{OLD} {NOW_S + 10:.0f}\n")
        path.chmod(0o640)
        return path

    @pytest.mark.parametrize("started_with", [OLD, NEW])
    def test_both_keys_are_accepted_until_the_old_key_expires(self, keys: Path, started_with: str) -> None:
        now = NOW_S
        gate = Authenticator(RestSettings(token_key=parse_token_key(started_with), token_keys_file=keys), lambda: now)
        assert [gate.find_authentication_error("a", bearer(key)) for key in (OLD, NEW, OLD)] == [None] * 3
        assert gate.old_key_requests == (2 if started_with == NEW else 0)
        now += 11
        assert gate.find_authentication_error("a", bearer(NEW)) is None
        if started_with == NEW:
            refusal = gate.find_authentication_error("a", bearer(OLD))
            assert refusal and "its signing key was rotated" in refusal.why

    def test_running_master_picks_up_a_new_keys_file(self, keys: Path) -> None:
        gate = Authenticator(RestSettings(token_key=parse_token_key(OLD), token_keys_file=keys), lambda: NOW_S)
        named = keys.read_text()
        keys.unlink()
        assert gate.find_authentication_error("a", bearer(NEW)) is not None
        keys.write_text(named)
        keys.chmod(0o640)
        assert gate.find_authentication_error("a", bearer(NEW)) is None

    @pytest.mark.parametrize(("text", "mode"), [("short\n", 0o640), (f"{OLD} soon\n", 0o640), (f"{OLD}\n", 0o644)])
    def test_invalid_keys_file_is_ignored_and_logged_without_its_content(
        self, keys: Path, caplog: pytest.LogCaptureFixture, text: str, mode: int
    ) -> None:
        keys.write_text(text)
        keys.chmod(mode)
        gate = Authenticator(RestSettings(token_key=parse_token_key(NEW), token_keys_file=keys), lambda: NOW_S)
        assert gate.find_authentication_error("a", bearer(NEW)) is None
        assert gate.find_authentication_error("a", bearer(OLD)) is not None
        assert str(keys) in caplog.text
        assert text.split()[0] not in caplog.text

    def test_each_client_with_the_old_key_is_logged_once(self, keys: Path, caplog: pytest.LogCaptureFixture) -> None:
        gate = Authenticator(RestSettings(token_key=parse_token_key(NEW), token_keys_file=keys), lambda: NOW_S)
        for source in ("10.0.0.1", "10.0.0.1", "10.0.0.2"):
            gate.find_authentication_error(source, bearer(OLD))
        assert [record.getMessage().split()[1] for record in caplog.records] == ["source=10.0.0.1", "source=10.0.0.2"]
