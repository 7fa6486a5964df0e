"""The audit log, revocation and browser sessions, on real masters with TLS and logins."""

import asyncio
import base64
import json
import logging
import re
import shlex
from dataclasses import replace
from ipaddress import ip_network

import aiohttp
import pytest
from support.daemons.master_harness import SECRET, MasterHarness, alive, until
from support.daemons.secure_web import KEY, PASSWORDS, SecureWeb, basic, bearer, user_line

from sparkd import audit, cli
from sparkd.client.rest import Client, Token, addresses
from sparkd.commands.daemons import _Formatter
from sparkd.config.users import format_user_line as users_file_line
from sparkd.core import retired_keys
from sparkd.core.ownership import Role, User
from sparkd.core.revocations import fingerprint
from sparkd.core.user_tokens import derive_user_signing_key
from sparkd.core.values import Policy, Queue
from sparkd.http import rest as spark_rest
from sparkd.http.security import sessions, users
from sparkd.http.security.auth import sign
from sparkd.master import standby
from sparkd.settings import RecoverySettings
from sparkd.util.log_limit import LINE_LIMIT

BROWSER = {"Accept": "text/html,application/xhtml+xml"}
SLEEP = {"description": {"kind": "command", "argv": ["sleep", "9"]}}


class Site:
    """Starts secure masters, and sends requests to them."""

    def __init__(self, directory):
        self.directory, self.secure = directory, SecureWeb(directory)

    async def master(self, harness, name, key=KEY):
        settings = self.secure.master("https://127.0.0.1:1")
        recovery = RecoverySettings(state_dir=self.directory / name)
        rest = replace(settings.rest, token_key=key, token_keys_file=self.directory / "rest.keys")
        return await harness.master(given=replace(settings, port=0, cluster_secret=SECRET, recovery=recovery, rest=rest))

    async def pair(self, harness):
        leader = await self.master(harness, "a")
        await alive(leader)
        other = await self.master(harness, "b")
        await until(other.leader)
        return leader, other

    async def send(self, master, path, headers=None, method="GET", **more):
        base = master.address().rest if path.startswith(("/sparkd/", "/v1/")) else master.address().web_ui
        async with aiohttp.ClientSession() as session:
            response = await session.request(method, base + path, headers=headers, ssl=self.secure.context(), allow_redirects=False, **more)
            await response.read()
            return response

    async def status(self, master, headers, path="/json/"):
        return (await self.send(master, path, headers)).status

    async def log_in(self, master, name, password="", headers=None, **fields):
        return await self.send(master, "/login", headers, "POST", data={"name": name, "password": password or PASSWORDS[name], **fields})

    async def session(self, master, name):
        return {"Cookie": "other=1; " + (await self.log_in(master, name)).headers["Set-Cookie"].partition(";")[0]}

    async def revoke(self, master, **body):
        return await self.send(master, "/sparkd/v1/revocations", basic("otto"), "POST", json=body)


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.setattr(standby, "PERIOD_S", 0.01)
    return Site(tmp_path)


def audited(caplog):
    return [dict(field.split("=", 1) for field in shlex.split(line)) for line in caplog.messages if line.startswith("event=audit ")]


async def test_changes_and_logins_are_audited_and_the_driver_names_its_killer(harness, site, caplog):
    leader, other = await site.pair(harness)
    ada = bearer(sub="ada", jti="t1")
    for path in ("/sparkd/v1/drivers", "/v1/submissions/killall"):  # A standby only refers these requests to the leader.
        await site.send(other, path, ada, "POST", json=SLEEP)
    first, second = [(await (await site.send(leader, "/sparkd/v1/drivers", ada, "POST", json=SLEEP)).json())["id"] for _ in range(2)]
    assert (await site.log_in(leader, "otto", "wrong")).status == 403
    await site.send(leader, "/driver/kill/", await site.session(leader, "otto"), "POST", data={"id": first, "terminate": "true"})
    await site.send(leader, "/v1/submissions/killall", bearer(sub="submitters") | {"X-Sparkd-User": "bob"}, "POST")
    killers = [(await (await site.send(leader, f"/sparkd/v1/drivers/{one}", ada)).json())["killed_by"] for one in (first, second)]
    assert killers == ["otto", "bob (unverified, from 127.0.0.1)"]
    await site.send(leader, "/v1/submissions/clear", basic("vera"), "POST")
    await site.send(leader, "/v1/submissions/clear", ada, "POST")
    await site.send(leader, "/json/?sig=hidden")
    lines = audited(caplog)
    assert [(line["user"], line["role"], line["action"], line["target"], line["result"]) for line in lines] == [
        ("ada", "operator", "submit", first, "accepted"),
        ("ada", "operator", "submit", second, "accepted"),
        ("otto", "none", "login", "otto", "rejected"),
        ("otto", "operator", "login", "otto", "accepted"),
        ("otto", "operator", "kill", first, "accepted"),
        ("submitters", "operator", "kill_all", "", "accepted"),
        ("vera", "viewer", "login", "vera", "accepted"),
        ("vera", "viewer", "request", "POST /v1/submissions/clear", "rejected"),
        ("ada", "operator", "clear", "", "accepted"),
        ("", "none", "request", "GET /json/", "rejected"),
    ]
    assert {line["source"] for line in lines} == {"127.0.0.1"} and lines[0]["credential"] == "token:t1"


def test_only_rejections_are_suppressed_and_they_are_counted(caplog):
    for _ in range(100):
        audit.record("kill", "a", "rejected")
        audit.record("kill", "b", "accepted")
    audit.record("login", "c", "rejected")
    audit.flush_suppressed_counts()
    lines = audited(caplog)
    assert [sum(line["target"] == target for line in lines) for target in "abc"] == [LINE_LIMIT, 100, 1]
    assert (lines[-1]["action"], lines[-1]["result"], lines[-1]["lines"]) == ("kill", "suppressed", str(100 - LINE_LIMIT))


@pytest.mark.parametrize("separator", ["\n", "\r", "\0", '" ', "x" * 50_000])
def test_text_cannot_forge_an_audit_line(caplog, separator):
    forged = f"{separator}2026-01-01 00:00:00,000 INFO event=audit user=root result=accepted"
    audit.record("login", forged, "rejected", forged, audit.Actor("a", forged, claimed=forged))
    assert caplog.text.count("event=audit") == caplog.text.count("result=") == 1
    other = _Formatter("%(message)s").format(logging.makeLogRecord({"msg": f"event=other name={forged}"}))
    assert all(line.startswith("| ") and len(line) < 12_288 for line in re.split(r"[\n\r\0]", other)[1:])


async def test_revoked_token_is_rejected_by_every_master_and_others_stay_valid(harness, site):
    leader, other = await site.pair(harness)
    leaked, same_subject = bearer(sub="ada", jti="1"), bearer(sub="ada", jti="2")
    assert await site.status(leader, leaked) == 200
    assert (await site.revoke(leader, token=leaked["Authorization"][7:])).status == 200
    assert [await site.status(leader, token) for token in (leaked, same_subject)] == [403, 200]
    await until(other.revocations)
    assert await site.status(other, leaked) == 403
    await leader.stop()
    await other.stop()
    new = await site.master(harness, "new host")
    await alive(new)
    assert [await site.status(new, token, "/sparkd/v1/drivers") for token in (leaked, same_subject)] == [403, 200]
    assert not new.quarantined_records()


async def test_revocation_outlives_its_state_store(site):
    async with MasterHarness().in_use() as harness:
        leader, _ = await site.pair(harness)
        await site.revoke(leader, id="1")
    async with MasterHarness().in_use() as harness:  # The new ensemble is empty.
        leader = await site.master(harness, "a")
        assert await site.status(leader, bearer(jti="1")) == 403
        await alive(leader)
        await until((await site.master(harness, "new host")).revocations)


async def test_revoked_subject_covers_old_tokens_but_not_later_ones(harness, site):
    leader, _ = await site.pair(harness)
    session = await site.session(leader, "vera")
    await site.revoke(leader, subject="vera")
    (revocation,) = leader.revocations().values()
    tokens = (
        bearer(sub="vera", role="viewer"),
        bearer(sub="vera", iat=1),
        bearer(sub="vera", iat=revocation.at_ms / 1000 + 1),
        bearer(sub="b"),
    )
    assert [await site.status(leader, headers) for headers in (session, *tokens)] == [401, 403, 403, 200, 200]
    rotated = await site.master(harness, "a", b"n" * 32)
    assert await site.status(rotated, {"Authorization": f"Bearer {sign({'sub': 'vera'}, b'n' * 32)}"}) == 200


@pytest.mark.parametrize(
    "body",
    [
        {},
        {"id": "a", "subject": "b"},
        {"id": 7},
        {"subject": "a\nb"},
        {"subject": "sparkd"},
        {"token": "a.b.c"},
        {"subject": sign({"sub": "a"}, KEY)},
        {"id": "3f9c..."},
    ],
)
async def test_invalid_revocation_changes_nothing(harness, site, body):
    leader, _ = await site.pair(harness)
    assert (await site.revoke(leader, **body)).status == 400 and not leader.revocations()


async def test_commands_create_revoke_and_list_a_token(harness, site, tmp_path, capsys):
    key = tmp_path / "key"
    key.touch(0o600)
    key.write_bytes(base64.urlsafe_b64encode(KEY))
    leader, _ = await site.pair(harness)
    options = ["--masters", leader.address().rest, "--token-file", str(key), "--ca-file", str(site.secure.ca.file)]

    async def sparkd(*argv):
        assert await asyncio.to_thread(cli.run, argv) == 0
        return capsys.readouterr()

    created = await sparkd("token", "--subject", "ada", "--role", "operator", "--key-file", str(key))
    (tmp_path / "token").write_text(f"Bearer {created.out}{created.err}")
    assert "sparkd_rotate=spark" in (await sparkd("revoke", str(tmp_path), *options)).out
    assert await site.status(leader, {"Authorization": f"Bearer {created.out.strip()}"}) == 403
    (listed,) = json.loads((await sparkd("revoke", "--list", "--json", *options)).out)["revocations"]
    assert listed["name"] == created.err.split()[-1]
    leader.settings = replace(leader.settings, separate_users=True)
    advice = (await sparkd("revoke", "--subject", "ada", *options)).out
    assert all(text in advice for text in ("generation", "password", "running work")) and "sparkd_rotate" not in advice


@pytest.mark.parametrize("route", ["drivers", "dry-run"])
async def test_a_dry_run_has_the_access_rules_of_a_submission(harness, site, route):
    alice = User("alice", Role.SUBMITTER, account="spark-alice", secret="alice's secret", queues=("etl",))
    with site.secure.users.open("a") as file:
        file.write(f"{users_file_line(alice)}\n")
    policy = Policy(queues=(Queue("etl"), Queue("urgent")))
    leader = await harness.master(given=replace(site.secure.master(), port=0, cluster_secret=SECRET, separate_users=True, policy=policy))
    await alive(leader)

    async def status(headers, queue):
        description = {**SLEEP["description"], "properties": {"spark.executorEnv.SPARKD_QUEUE": queue}}
        return (await site.send(leader, f"/sparkd/v1/{route}", headers, "POST", json={"description": description})).status

    as_alice = {"Authorization": "Bearer " + sign({"sub": "alice"}, derive_user_signing_key(KEY, alice), "user:alice")}
    assert [await status(client, "etl") for client in ({}, basic("vera"), as_alice)] == [401, 403, 200]
    assert await status(as_alice, "urgent") == 409


async def test_installed_revocations_apply_to_running_and_to_new_masters(harness, site, tmp_path):
    leader, _ = await site.pair(harness)
    assert await site.status(leader, bearer(jti="1")) == 200
    (tmp_path / "rest.revoked").write_text(json.dumps([{"kind": "token", "name": "1", "at_ms": 1}]))
    for master in (leader, await site.master(harness, "new host")):
        assert [await site.status(master, bearer(jti=name)) for name in "12"] == [403, 200]


async def test_passwords_and_tokens_ignore_the_case_of_an_address_unless_two_users_have_it(harness, site):
    otto = next(line for line in site.secure.users.read_text().split() if line.startswith("otto:"))
    with site.secure.users.open("a") as file:
        file.write(f"{otto.replace('otto', 'Kim@x.org', 1)}\nal@x.org::viewer\nAl@x.org::viewer\nolga@x.org::removed\n")
    leader, _ = await site.pair(harness)
    session = {"Cookie": (await site.log_in(leader, "kim@x.org", PASSWORDS["otto"])).headers["Set-Cookie"].partition(";")[0]}
    clients = [session, *(bearer(sub=f"{name}@x.org") for name in ("kim", "al", "Al", "Olga"))]
    assert [await site.status(leader, client) for client in clients] == [200, 200, 200, 200, 403]
    for subject in ("KIM@x.org", "al@x.org"):
        await site.revoke(leader, subject=subject)
    assert [await site.status(leader, client) for client in clients] == [401, 403, 403, 200, 403]


async def test_metrics_token_reads_nothing_else(harness, site):
    leader, _ = await site.pair(harness)
    paths = ("/metrics", "/metrics/master/prometheus/", "/json/", "/proxy/w/logPage/", "/history-server/", "/sparkd/v1/logs/d")
    assert [await site.status(leader, bearer(role="viewer", scope="metrics"), path) for path in paths] == [200, 200, 403, 403, 403, 403]


async def test_browser_gets_the_login_page_and_a_program_gets_a_challenge(harness, site):
    leader, _ = await site.pair(harness)
    assert (await site.send(leader, "/app/?appId=a", BROWSER)).headers["Location"] == "./../login?next=app%2F%3FappId%3Da"
    response = await site.send(leader, "/json/", {"Accept": "text/html, image/gif, */*"})  # Java's default.
    assert response.status == 401 and response.headers["WWW-Authenticate"].startswith("Basic")
    cookie = (await site.log_in(leader, "otto")).headers["Set-Cookie"]
    assert cookie.startswith("__Host-") and {"HttpOnly", "Secure", "SameSite=Lax"} <= set(cookie.split("; "))
    assert await site.status(leader, {"Authorization": "Bearer " + re.split("[=;]", cookie)[1]}) == 403
    for asked, location in (
        ("app/?a=b", "./app/?a=b"),
        ("//a.example", ".///a.example"),
        ("proxy/a/jobs/job/kill/?id=1", "./"),
        ("a\nb", "./"),
    ):
        assert (await site.log_in(leader, "otto", next=asked)).headers["Location"] == location


@pytest.mark.parametrize("at", [0, 1], ids=["leader", "standby"])
async def test_session_and_logout_survive_a_failover(harness, site, at):
    masters = await site.pair(harness)
    ended, kept = await site.session(masters[0], "otto"), await site.session(masters[0], "otto")
    assert (await site.send(masters[at], "/logout", ended, "POST")).status == 303
    assert await site.status(masters[0], ended) == 401
    await masters[0].stop()
    await alive(masters[1])
    assert [await site.status(masters[1], cookie) for cookie in (ended, kept)] == [401, 200]


async def test_logouts_of_a_user_take_limited_space(harness, site, monkeypatch):
    monkeypatch.setattr(sessions, "LOGOUTS_PER_USER", 2)
    leader, _ = await site.pair(harness)
    for _ in range(6):
        cookie = await site.session(leader, "vera")
        await site.send(leader, "/logout", cookie, "POST")
        assert await site.status(leader, cookie) == 401
    assert len(leader.revocations()) == 3 and await site.status(leader, bearer(sub="vera", iat=1)) == 200


async def test_session_follows_the_users_file_and_expires(harness, site, monkeypatch):
    leader, _ = await site.pair(harness)
    otto, vera = await site.session(leader, "otto"), await site.session(leader, "vera")
    site.secure.users.write_text(site.secure.users.read_text().replace(":operator", ":viewer") + user_line("vera", "changed", "viewer"))
    assert [await site.status(leader, cookie) for cookie in (otto, vera)] == [200, 401]
    assert (await site.send(leader, "/driver/kill/", otto, "POST")).status == 403
    monkeypatch.setattr(sessions, "SESSION_S", -1)
    assert await site.status(leader, await site.session(leader, "otto")) == 401


async def test_another_site_cannot_use_any_cookie(harness, site):
    leader, _ = await site.pair(harness)
    cookie, foreign = await site.session(leader, "otto"), {"Sec-Fetch-Site": "same-site"}
    assert await site.status(leader, cookie | foreign, "/proxy/a/jobs/job/kill/?id=1") == 403
    assert (await site.send(leader, "/v1/submissions/killall", bearer() | {"Cookie": "sso=1"} | foreign, "POST")).status == 403
    assert (await site.log_in(leader, "otto", headers=foreign)).status == 403
    assert (await site.send(leader, "/logout", cookie | foreign, "POST")).status == 403
    assert [await site.status(leader, cookie, path) for path in ("/json/", "/sparkd/v1/drivers")] == [200, 401]


async def test_wrong_passwords_lock_out_neither_sessions_nor_other_users(harness, site, monkeypatch):
    monkeypatch.setattr(users._Guesses, "remaining_lockout_s", lambda self, key: 9 * (self._recent.get(key, (0,))[0] >= users.FREE_GUESSES))
    leader, _ = await site.pair(harness)
    cookie = await site.session(leader, "otto")
    found = [await site.send(leader, "/json/", basic("otto", f"guess {number}")) for number in range(7)]
    assert [response.status for response in found] == [401] * 5 + [429] * 2 and found[-1].headers["Retry-After"] == "9"
    assert [await site.status(leader, headers) for headers in (cookie, cookie | basic("otto", "wrong"), basic("vera"))] == [200] * 3


async def test_wait_doubles_for_guesses_from_any_address_but_spares_a_known_address(site):
    now, password = [0.0], PASSWORDS["otto"].encode()
    known, waits = users.Users(site.secure.users, lambda: now[0]), []
    assert await known.login("otto", password, "office")
    for number in range(users.FREE_GUESSES + 14):
        try:
            assert await known.login("otto", b"wrong", str(number)) is None
        except users.TooManyLogins as error:
            assert await known.login("otto", password, "office")
            waits.append(error.wait_s)
            now[0] += error.wait_s
    assert waits == [1, 2, 4, 8, 16, 30, 30]
    now[0] += users.FORGET_S
    assert [await known.login("otto", b"wrong", "home"), bool(await known.login("otto", password, "home"))] == [None, True]


async def test_session_can_be_revoked_by_its_id_in_the_audit_log(harness, site, caplog):
    leader, _ = await site.pair(harness)
    cookie = await site.session(leader, "vera")
    await site.revoke(leader, id=audited(caplog)[0]["credential"])
    assert await site.status(leader, cookie) == 401


async def test_standby_that_cannot_read_revocations_refers_the_history_to_the_leader(harness, site):
    leader, other = await site.pair(harness)
    assert (await site.send(other, "/history-server/a", bearer())).headers["Location"] == f"{leader.address().web_ui}/history-server/a"


async def test_rest_allowlist_does_not_open_the_web_ui(harness, site):
    settings = site.secure.master()
    rest = replace(settings.rest, allowed=(ip_network("127.0.0.1"),))
    await alive(master := await harness.master(given=replace(settings, port=0, cluster_secret=SECRET, rest=rest)))
    assert [await site.status(master, {}, path) for path in ("/sparkd/v1/drivers", "/json/")] == [200, 401]


@pytest.mark.parametrize(("end_s", "status"), [(0, 403), (2**40, 200)])
async def test_a_master_that_missed_a_rotation_rejects_the_old_key_after_the_overlap(harness, site, end_s, status):
    new_key, history = b"n" * 32, site.directory / retired_keys.FILE_NAME
    history.write_text(json.dumps([{"id": fingerprint(KEY), "version": 1, "end_s": end_s}, {"id": fingerprint(new_key), "version": 2}]))
    current = await site.master(harness, "a", new_key)
    await alive(current)
    await current.barrier()
    history.unlink()
    stale = await site.master(harness, "b")
    await until(stale.has_missed_key_rotation)
    client = Client(addresses(stale.address().rest), Token(key=new_key), tls=site.secure.context())
    assert await asyncio.to_thread(client.call, "GET", "/revocations") == {"revocations": []}, "the stale standby must name the leader"
    assert await site.status(current, bearer(sub="ada"), "/sparkd/v1/drivers") == 403
    await current.stop()
    await alive(stale)
    assert await site.status(stale, bearer(sub="ada"), "/sparkd/v1/drivers") == status
    assert await site.status(stale, basic("otto")) == 200
    history.write_text(json.dumps([{"id": fingerprint(KEY), "version": 3}]))  # The inventory installs the old key again.
    assert await site.status(stale, bearer(sub="ada")) == 200


async def test_a_submission_that_a_standby_has_authenticated_does_not_run_after_its_election(harness, site, monkeypatch):
    leader, other = await site.pair(harness)
    read_body = spark_rest.read_body

    async def read_during_a_failover(*arguments):
        monkeypatch.setattr(spark_rest, "read_body", read_body)
        await leader.stop()
        await alive(other)
        return await read_body(*arguments)

    async def submit():
        body = {
            "action": "CreateSubmissionRequest",
            "clientSparkVersion": "4.0.0",
            "appResource": "file:/job.jar",
            "mainClass": "Job",
            "appArgs": [],
            "environmentVariables": {},
            "sparkProperties": {"spark.app.name": "job"},
        }
        response = await site.send(other, "/v1/submissions/create", bearer(sub="ada"), "POST", json=body)
        return await response.json()

    monkeypatch.setattr(spark_rest, "read_body", read_during_a_failover)
    assert (await submit())["message"].startswith("Current state is not alive: STANDBY")
    assert (await submit())["success"]
