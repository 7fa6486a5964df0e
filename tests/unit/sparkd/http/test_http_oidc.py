"""Masters accept the tokens of one OpenID Connect provider, and do not depend on the provider for anything else."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import re
import time
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import jwt
import pytest
from aiohttp import web
from cryptography.hazmat.primitives.asymmetric import rsa
from support.daemons.http_fakes import Client, FakeMaster, serving
from support.daemons.oidc_provider import DISCOVERY, Provider, load_signing_key
from support.daemons.secure_web import SecureWeb, basic, bearer

from sparkd import audit
from sparkd.config.users import parse_users_file
from sparkd.coordination.api import MasterAddress
from sparkd.core.ownership import Role
from sparkd.core.states import MasterStatus
from sparkd.http.security import oidc, oidc_keys
from sparkd.http.security.auth import BadToken
from sparkd.http.security.oidc_keys import ProviderKeys, parse_signing_keys
from sparkd.settings import OidcSettings
from sparkd.util import tls
from sparkd.util.jws import encode_base64url
from sparkd.util.tasks import Tasks

KILL_ALL = "/v1/submissions/killall"
SETTINGS = OidcSettings("https://provider", "spark", viewer_groups=("staff",), operator_groups=("ops",))
USERS = parse_users_file(
    "ada::submitter:spark-ada:::s1\nvera::viewer\nbob::removed\nshared::submitter:spark-shared:*::s2\nadmin::operator\n"
)


@pytest.fixture
def provider(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> contextlib.AbstractAsyncContextManager[Provider]:
    monkeypatch.setenv("no_proxy", "*")
    monkeypatch.setattr(oidc_keys, "TIMEOUT_S", 60)
    return Provider(tmp_path / "provider").serving()


@contextlib.asynccontextmanager
async def master(provider: Provider, directory: Path, separate_users: bool = False, **more) -> AsyncIterator[Client]:
    secure = SecureWeb(directory)
    with secure.users.open("a") as file:
        file.write("ada@example.org::operator\nsam::submitter:spark-sam:::s1\nshared::submitter:spark-shared:*::s2\n")
    settings = replace(secure.master(), separate_users=separate_users)
    settings = replace(settings, oidc=provider.settings(), recovery=replace(settings.recovery, state_dir=directory / "state"))
    async with serving(FakeMaster(settings, **more), secure.context()) as client:
        yield client


def header(token: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"}


def responding(response: web.Response):
    async def handler() -> web.Response:
        return response

    return handler


@pytest.mark.parametrize(
    ("name", "groups", "expected"),
    [
        ("ada", ["ops"], ("ada", Role.SUBMITTER, True)),
        ("vera", ["ops"], ("vera", Role.VIEWER, True)),
        ("Ada", ["staff", "ops"], ("oidc:Ada", Role.OPERATOR, False)),
        ("eve", "staff", ("oidc:eve", Role.VIEWER, False)),
        *(("eve", groups, None) for groups in (None, [], ["devops"], "ops,staff", {"ops": 1}, [["ops"]])),
        *((name, ["ops"], None) for name in ("bob", "shared", "spark-ha", "spark-connect", "admin")),
    ],
)
def test_name_selects_a_listed_user_before_groups_count(name: str, groups: object, expected: tuple | None) -> None:
    if expected is None:
        with pytest.raises(BadToken):
            oidc.map_to_cluster_identity(name, groups, USERS, SETTINGS)
    else:
        found = oidc.map_to_cluster_identity(name, groups, USERS, SETTINGS)
        assert (found.name, found.role, found.user is not None) == expected


def test_only_an_email_address_needs_verification() -> None:
    assert oidc.read_name_claim({"sub": "4711"}, "sub") == "4711"
    assert oidc.read_name_claim({"email": "a@b", "email_verified": "true"}, "email") == "a@b"


def test_only_strong_public_signing_keys_verify(tmp_path: Path) -> None:
    strong, weak = (rsa.generate_private_key(65537, bits) for bits in (2048, 1024))
    to_jwk, signer = jwt.algorithms.RSAAlgorithm.to_jwk, Provider(tmp_path / "provider")
    public = to_jwk(strong.public_key(), True)
    unusable = [
        {"kty": "oct", "k": encode_base64url(bytes(32))},
        public | {"use": "enc"},
        to_jwk(strong, True),
        {"kty": "RSA"},
        {"kty": []},
        7,
    ]
    assert parse_signing_keys({"keys": unusable}) == []
    keys = parse_signing_keys({"keys": [*unusable, signer.public_key(), public, to_jwk(weak.public_key(), True)]})
    claims = {"iss": SETTINGS.issuer, "aud": ["other", "spark"], "iat": 1, "exp": time.time() + 3600}
    assert oidc.verified_claims(jwt.encode(claims, load_signing_key(strong, "RS256")), keys, SETTINGS) == claims
    with pytest.warns(match="The RSA key"):
        weak_token = jwt.encode(claims, load_signing_key(weak, "RS256"))
    with pytest.raises(BadToken):
        oidc.verified_claims(weak_token, keys, SETTINGS)


async def test_roles_and_invalid_tokens_on_both_ports(provider: Provider, tmp_path: Path) -> None:
    now, valid = int(time.time()), provider.token()
    claims, other = jwt.decode(valid, options={"verify_signature": False}), Provider(tmp_path / "other")
    other.issuer = provider.issuer
    changes = [{"iss": f"{provider.issuer}/"}, {"iss": None}, {"aud": "other"}, {"aud": None}, {"exp": now - 60}, {"exp": None}]
    changes += [{"exp": []}, {"iat": None}, {"nbf": now + 3600}, {"email_verified": None}, {"email_verified": "false"}]
    invalid = [provider.token(**change) for change in changes]
    invalid += [provider.token(name, groups=["ops"]) for name in (None, "", ["ada@example.org"], "a\nb", "a" * 300)]
    invalid += [other.token(), provider.token("eve@example.org"), valid.rpartition(".")[0] + ".", encode_base64url(b"[" * 4000) + ".e30."]
    public_key_as_secret = load_signing_key(provider.public_key()["x"], "HS256")
    invalid += [jwt.encode(claims, None, "none"), jwt.encode(claims, public_key_as_secret, headers={"kid": provider.key_id})]
    table = [(valid, 200, 200), (provider.token("eve", groups=["ops"]), 200, 200), (provider.token("eve", groups=["staff"]), 200, 403)]
    async with master(provider, tmp_path) as client:
        for number, (token, read, write) in enumerate([*table, *((token, 403, 403) for token in invalid)]):
            replies = await client.web("/json/", headers=header(token)), await client.rest(KILL_ALL, "POST", headers=header(token))
            assert [reply.status for reply in replies] == [read, write], number


async def test_another_site_cannot_use_a_token_whose_cookie_the_proxy_removed(provider: Provider, tmp_path: Path) -> None:
    async with master(provider, tmp_path) as client:
        headers = header(provider.token()) | {"Host": "spark.example.org"}
        for origin, status in (("https://other.example.org", 403), ("https://spark.example.org", 200)):
            assert (await client.rest(KILL_ALL, "POST", headers=headers | {"Origin": origin})).status == status
        assert (await client.web("/proxy/x/jobs/job/kill/?id=1", headers=headers | {"Sec-Fetch-Site": "cross-site"})).status == 403


@pytest.mark.parametrize(("name", "field"), [("ada@example.org", "name"), ("eve", "name"), ("eve", "user"), ("eve", "credential")])
async def test_revocation_by_the_values_in_the_audit_log(provider: Provider, tmp_path: Path, caplog, name: str, field: str) -> None:
    caplog.set_level(logging.INFO)
    async with master(provider, tmp_path) as client:
        token, bystander = header(provider.token(name, groups=["ops"])), header(provider.token("joe", groups=["ops"]))
        assert (await client.rest(KILL_ALL, "POST", headers=token)).status == 200
        user, credential = re.findall(r'user="(\S+)" role=operator .* credential="(token:oidc-\w+)"', caplog.text)[0]
        assert user == ("oidc:eve" if name == "eve" else name)
        body = {"name": {"subject": name}, "user": {"subject": user}, "credential": {"id": credential}}[field]
        assert (await client.rest("/sparkd/v1/revocations", "POST", headers=basic("otto"), json=body)).status == 200
        newer = header(provider.token(name, groups=["ops"], iat=time.time() + 2))
        assert [(await client.web("/json/", headers=each)).status for each in (token, bystander, newer)] == [403, 200, 200]


async def test_separate_users_own_their_submissions(provider: Provider, tmp_path: Path) -> None:
    body, submitted = {"description": {"kind": "command", "argv": ["true"]}}, []
    sam, unlisted = header(provider.token("sam", groups=["ops"])), header(provider.token("Sam", groups=["ops"]))
    async with master(provider, tmp_path, separate_users=True, submitted=submitted) as client:
        for headers, status in ((sam, 200), (unlisted, 200), (sam | {"Origin": "https://other.example.org"}, 403)):
            assert (await client.rest("/sparkd/v1/drivers", "POST", json=body, headers=headers)).status == status
        assert [(each.owner, each.submitted_by) for each, _ in submitted] == [("sam", "sam"), ("shared", "oidc:Sam")]
        assert (await client.rest(KILL_ALL, "POST", headers=sam)).status == 403


def test_only_the_listed_user_manages_others() -> None:
    users = parse_users_file("ada@example.org::submitter:spark-ada::manages=ci:s1\n")
    managed = [oidc.map_to_cluster_identity(name, ["staff"], users, SETTINGS).manages for name in ("Ada@example.org", "ada")]
    assert managed == [("ci",), ()]


async def test_links_to_the_leader_stay_behind_the_proxy(provider: Provider, tmp_path: Path) -> None:
    leader = MasterAddress("other", 7077, "https://other:8080", "")
    async with master(provider, tmp_path, reported_status=MasterStatus.STANDBY, led_by=leader) as client:
        for headers, root, above in ((basic("otto"), *["https://other:8080/"] * 2), (header(provider.token()), "./", "../")):
            assert f'class="to-leader" href="{root}"' in (await client.web("/", headers=headers)).body.decode()
            assert f'href="{above}app/?appId=a"' in (await client.web("/app/?appId=a", headers=headers)).body.decode()


async def test_restart_while_the_provider_hangs(provider: Provider, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(oidc_keys, "TIMEOUT_S", 3600)  # A request that waited for the provider would fail the test.
    await ProviderKeys(provider.settings(), tmp_path / "state", Tasks("test")).refresh_keys()
    provider.handlers[DISCOVERY] = asyncio.Event().wait
    async with master(provider, tmp_path) as client:
        for headers in (header(provider.token()), basic("otto"), bearer()):
            assert (await client.rest(KILL_ALL, "POST", headers=headers)).status == 200
    assert ProviderKeys(replace(provider.settings(), issuer="https://other"), tmp_path / "state", Tasks("test")).keys == []


async def test_rotated_key_is_downloaded_on_demand(provider: Provider, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(oidc_keys, "MIN_INTERVAL_S", 0)
    async with master(provider, tmp_path) as client:
        old = header(provider.token())
        assert (await client.web("/json/", headers=old)).status == 200
        provider.rotate("second")
        assert [(await client.web("/json/", headers=each)).status for each in (header(provider.token()), old)] == [200, 403]


async def test_without_a_ca_file_the_systems_cas_are_trusted_although_the_unit_hides_them(provider: Provider, tmp_path: Path, monkeypatch):
    settings = provider.settings()
    monkeypatch.setenv("SSL_CERT_FILE", "/dev/null")
    monkeypatch.setattr(tls, "SYSTEM_CA_FILES", (str(settings.ca_file),))
    monkeypatch.setattr(provider, "settings", lambda: replace(settings, ca_file=None))
    async with master(provider, tmp_path) as client:
        assert (await client.web("/json/", headers=header(provider.token()))).status == 200


async def test_downloads_are_shared_and_rate_limited(provider: Provider, tmp_path: Path) -> None:
    now = [0.0]
    (tmp_path / oidc_keys.FILE_NAME).write_text("[damaged")
    keys = ProviderKeys(provider.settings(), tmp_path, Tasks("test"), lambda: now[0])
    for now[0], downloads in ((0, 1), (oidc_keys.MIN_INTERVAL_S - 1, 1), (oidc_keys.MIN_INTERVAL_S, 2)):
        await asyncio.gather(*(keys.refresh_keys() for _ in range(5)))
        assert provider.requests == [DISCOVERY, "/keys"] * downloads


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("certificate", "CERTIFICATE_VERIFY_FAILED"),
        ("no CA file", "No such file"),
        ("issuer", "the provider's issuer is"),
        ("plain", "not an HTTPS URL"),
        ("redirect", "status 302"),
        ("large", "larger than"),
        ("nested", "while decoding a JSON array"),
        ("no keys", "no list of keys"),
        ("silent", "no response within"),
    ],
)
async def test_failed_download_keeps_the_known_keys(provider: Provider, tmp_path: Path, caplog, monkeypatch, fault, reason) -> None:
    settings, issuer = provider.settings(), provider.issuer
    await ProviderKeys(settings, tmp_path, Tasks("test")).refresh_keys()
    provider.rotate("second")
    provider.handlers = {
        "issuer": {DISCOVERY: responding(web.json_response({"issuer": f"{issuer}/x", "jwks_uri": f"{issuer}/keys"}))},
        "plain": {DISCOVERY: responding(web.json_response({"issuer": issuer, "jwks_uri": issuer.replace("https", "http")}))},
        "redirect": {"/keys": responding(web.Response(status=302, headers={"Location": "/moved"}))},
        "large": {"/keys": responding(web.json_response({"keys": [], "more": "x" * oidc_keys.DOCUMENT_LIMIT}))},
        "nested": {"/keys": responding(web.Response(text="[" * 200_000))},
        "no keys": {"/keys": responding(web.json_response({}))},
        "silent": {DISCOVERY: asyncio.Event().wait},
    }.get(fault, {})
    if fault == "silent":
        monkeypatch.setattr(oidc_keys, "TIMEOUT_S", 0.05)
    ca_file = {"certificate": None, "no CA file": tmp_path / "missing"}.get(fault, settings.ca_file)
    keys = ProviderKeys(replace(settings, ca_file=ca_file), tmp_path, Tasks("test"))
    await keys.refresh_keys()
    assert [key.key_id for key in keys.keys] == ["first"]
    assert re.search(f"event=oidc_keys_not_updated .*{reason}", caplog.text)


ADDRESSES = parse_users_file(
    "Kim@x.org::viewer\nolga@x.org::removed\nal@x.org::viewer\nAl@x.org::operator\njo@x.org::viewer\nJo@x.org::removed\n"
)


@pytest.mark.parametrize(
    ("claim", "name", "expected"),
    [
        *((claim, "kim@X.org", "Kim@x.org") for claim in ("email", "preferred_username")),
        *(("email", name, name) for name in ("al@x.org", "Al@x.org", "jo@x.org")),
        *(("email", name, None) for name in ("Olga@x.org", "AL@x.org", "Jo@x.org", "JO@x.org")),
        ("email", "\u212aim@x.org", "oidc:\u212aim@x.org"),
        ("sub", "kim@x.org", "oidc:kim@x.org"),
    ],
)
def test_addresses_ignore_ascii_case(claim: str, name: str, expected: str | None) -> None:
    with contextlib.nullcontext() if expected else pytest.raises(BadToken, match=f"claim email is {name}"):
        assert oidc.map_to_cluster_identity(name, ["ops"], ADDRESSES, replace(SETTINGS, name_claim=claim)).name == expected


async def test_revoked_address_covers_each_spelling(provider: Provider, tmp_path: Path) -> None:
    tokens = [header(provider.token(name, groups=["ops"])) for name in ("ada@example.org", "Ada@example.org", "Eve@x.org", "joe@x.org")]
    async with master(provider, tmp_path) as client:
        for subject in ("ADA@example.org", "oidc:eve@x.org"):
            await client.rest("/sparkd/v1/revocations", "POST", headers=basic("otto"), json={"subject": subject})
        assert [(await client.web("/json/", headers=token)).status for token in tokens] == [403, 403, 403, 200]


UNLISTED = {"email": "eve@example.org"}
PROVIDERS = {
    "Entra ID": ({}, UNLISTED | {"email_verified": None, "xms_edov": True, "groups": [*(f"{n:036}" for n in range(199)), "ops"]}),
    "Okta ids": ({"name_claim": "sub"}, {"email_verified": None, "sub": "00uk1u7AsAk6dZL3z0g3", "groups": ["ops"]}),
    "Okta logins": ({"name_claim": "preferred_username"}, {"email_verified": None, "preferred_username": "Ada@example.org"}),
    "Keycloak groups": ({"operator_groups": ("/ops",)}, UNLISTED | {"groups": ["/ops"]}),
    "Keycloak roles": ({"groups_claim": "realm_access.roles"}, UNLISTED | {"realm_access": {"roles": ["ops"]}}),
    "namespaced claim": ({"groups_claim": "https://example.org/g"}, UNLISTED | {"https://example.org/g": ["ops"]}),
}


@pytest.mark.parametrize("name", PROVIDERS)
async def test_claims_of_common_providers(provider: Provider, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    settings, token = replace(provider.settings(), **PROVIDERS[name][0]), header(provider.token(**PROVIDERS[name][1]))
    monkeypatch.setattr(provider, "settings", lambda: settings)
    async with master(provider, tmp_path) as client:
        assert (await client.web("/json/", headers=token)).status == (await client.rest(KILL_ALL, "POST", headers=token)).status == 200


@pytest.mark.parametrize("issuer", ["https://accounts.google.com", "accounts.google.com"])
def test_both_issuers_of_google(tmp_path: Path, issuer: str) -> None:
    signer, settings = Provider(tmp_path / "provider"), replace(SETTINGS, issuer="https://accounts.google.com")
    signer.issuer = issuer
    assert oidc.verified_claims(signer.token(), parse_signing_keys({"keys": [signer.public_key()]}), settings)["iss"] == issuer


async def test_rejected_login_logs_the_claim(provider: Provider, tmp_path: Path, caplog) -> None:
    cases = {
        "xms_edov": {"email_verified": None, "xms_edov": False, "preferred_username": "ada@example.org"},
        "claim email is missing": {"email": None, "preferred_username": "ada@example.org", "sub": "ada@example.org"},
        "claim aud is 'other'": {"aud": "other"},
        "pass the ID token, or add an Audience mapper for that client at the provider": {"aud": ["account"] * 50},
        "claim iss is 'https'": {"iss": "https"},
        "claim exp is 1": {"exp": 1},
        "claim groups is missing": UNLISTED,
        "'/ops'": UNLISTED | {"groups": ["/ops"]},
    }
    audit.flush_suppressed_counts()
    async with master(provider, tmp_path) as client:
        for text, claims in cases.items():
            assert (await client.web("/json/", headers=header(provider.token(**claims)))).status == 403
            assert re.search(f"action=login .*{text}", caplog.text)


async def test_revoking_a_subject_advises_to_disable_the_user_at_the_provider(provider: Provider, tmp_path: Path) -> None:
    async with master(provider, tmp_path) as client:
        response = await client.rest("/sparkd/v1/revocations", "POST", headers=basic("otto"), json={"subject": "ada@example.org"})
        assert "disable the user at the provider" in response.json["message"]
