"""Finding a connection's user by trial decryption, with bounded work per event loop iteration."""

from __future__ import annotations

import asyncio

import pytest

from sparkd.core.ownership import Role, User
from sparkd.rpc.spark import auth_engine, keyring
from sparkd.rpc.spark.frames import AuthError
from sparkd.rpc.spark.keyring import BATCH, Keyring

USERS = {f"u{n}": User(f"u{n}", Role.SUBMITTER, secret=f"secret-{n}") for n in range(5 * BATCH)}
LAST = list(USERS.values())[-1]


@pytest.fixture
def trials(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    tried, real = [], auth_engine.is_encrypted_with_secret
    monkeypatch.setattr(auth_engine, "is_encrypted_with_secret", lambda secret, challenge: tried.append(secret) or real(secret, challenge))
    return tried


def challenge(secret: str) -> bytes:
    return auth_engine.Client(secret, "sparkSaslUser").challenge


async def test_recent_users_and_owners_of_applications_are_tried_first(trials: list[str]) -> None:
    ring = Keyring(lambda: USERS, lambda: ["", "u300"])
    assert await ring.identify_user("a", challenge(LAST.secret)) == LAST
    trials.clear()
    assert await ring.identify_user("a", challenge("secret-300")) == USERS["u300"]
    assert trials == [LAST.secret, "secret-300"]


async def test_wrong_secrets_neither_block_the_event_loop_nor_lock_out_users(trials: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(keyring, "WAITING_PER_HOST", 3)
    ring = Keyring(lambda: USERS, list)
    await ring.identify_user("a", challenge(LAST.secret))
    attempts = [ring.identify_user("a", challenge("wrong")) for _ in range(20)]
    attempts += [ring.identify_user("a", challenge(LAST.secret)), ring.identify_user("b", challenge("secret-400"))]
    results = asyncio.gather(*attempts, return_exceptions=True)
    while not results.done():
        trials.clear()
        await asyncio.sleep(0)
        assert len(trials) <= 2 * BATCH
    *wrong, recent, other_host = results.result()
    assert (recent, other_host) == (LAST, USERS["u400"])
    assert {type(one) for one in wrong} == {type(None), AuthError}


async def test_one_hosts_wrong_secrets_do_not_delay_another_host(trials: list[str]) -> None:
    ring = Keyring(lambda: USERS, list)
    stream = asyncio.gather(*(ring.identify_user("a", challenge("wrong")) for _ in range(20)))
    await asyncio.sleep(0)
    assert await ring.identify_user("b", challenge("secret-0")) == USERS["u0"]
    assert len(trials) <= 3 * BATCH
    assert await ring.identify_user("b", challenge(LAST.secret)) == LAST
    assert len(trials) <= 30 * BATCH
    assert await stream == [None] * 20
