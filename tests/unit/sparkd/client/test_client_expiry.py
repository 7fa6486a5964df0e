"""The CLI, the Python client and the proxy warn before a long-lived token or certificate expires."""

from __future__ import annotations

import json
import time

import pytest
from client_harness import KEY, create, proxy
from support.certificates import Authority
from support.daemons.cli_masters import Masters

from sparkd import cli
from sparkd.client import Client, Token, expiry
from sparkd.settings import TlsFiles
from sparkd.shared.expiry import DAY_S
from sparkd.util.jws import sign
from sparkd.util.tls import client_context


@pytest.fixture(autouse=True)
def new_process(monkeypatch):
    monkeypatch.setattr(expiry, "_warned", set())


def token(age_days, days_left):
    return sign({"sub": "ci", "iat": time.time() - age_days * DAY_S, "exp": time.time() + days_left * DAY_S}, KEY)


def secure_masters(ca, **lifetime):
    return Masters(2, open_to_all=False, token_key=KEY, tls=TlsFiles(ca.file, ca.issue("master", **lifetime)))


@pytest.mark.parametrize(
    ("age_days", "days_left", "warnings"),
    [(3620, 30.1, 0), (3620, 29.9, 1), (60.1, 29.9, 1), (20, 25, 0), (31, 14, 1), (28, 1, 0), (0.9, 0.1, 0)],
)
def test_only_long_lived_credentials_near_their_expiry_cause_warnings(tmp_path, capsys, caplog, age_days, days_left, warnings):
    ca = Authority(tmp_path, days=1000)
    credential = token(age_days, days_left)
    with secure_masters(ca, age_days=age_days, days=days_left) as masters:
        masters.lead(1)
        for _ in range(2):
            Client(masters.addresses, Token(credential), tls=client_context(ca.file)).workers()
    stderr = capsys.readouterr().err
    assert stderr.count("warning: your token expires") == warnings
    assert stderr.count("warning: the certificate of the master 127.0.0.1 expires") == warnings
    assert caplog.text.count("event=token_expires subject='ci'") == warnings * len(masters.addresses)
    assert credential not in stderr + caplog.text


def test_the_warnings_change_neither_the_output_nor_the_exit_code(tmp_path, capsys):
    ca = Authority(tmp_path, days=1000)
    token_file = tmp_path / "token"
    token_file.touch(0o600)
    token_file.write_text(token(80, 10) + "\n")
    with secure_masters(ca, age_days=720, days=10) as masters:
        assert cli.run(["list", "--json", f"--masters={masters.text}", f"--ca-file={ca.file}", f"--token-file={token_file}"]) == 0
    output = capsys.readouterr()
    assert json.loads(output.out)["drivers"] == []
    about_token, about_certificate = output.err.splitlines()
    assert "sparkd token" in about_token
    assert "site.yml" in about_certificate


def test_the_proxy_warns_once(tmp_path, capsys):
    ca = Authority(tmp_path, days=1000)
    with (
        secure_masters(ca, age_days=720, days=10) as masters,
        proxy(masters.addresses, token=Token(token(80, 10)), tls=client_context(ca.file)) as address,
    ):
        assert [create(address).status for _ in range(2)] == [200, 200]
    assert capsys.readouterr().err.count("warning: ") == 2


@pytest.mark.parametrize(("issuer", "warnings"), [("old", 1), ("new", 0)])
def test_only_the_masters_own_ca_causes_a_warning(tmp_path, capsys, issuer, warnings):
    authorities = {"old": Authority(tmp_path, "old", age_days=1000, days=10), "new": Authority(tmp_path, "new", days=1000)}
    trusted = tmp_path / "trusted.pem"
    trusted.write_text("".join(ca.file.read_text() for ca in authorities.values()))
    with secure_masters(authorities[issuer], days=10) as masters:
        Client(masters.addresses, Token(key=KEY), tls=client_context(trusted)).workers()
    assert capsys.readouterr().err.count("warning: the CA certificate") == warnings


@pytest.mark.parametrize("claims", [{}, {"iat": 1}, {"exp": 1e11}, {"iat": "x", "exp": 1e11}, {"iat": 10**400, "exp": 1e11}])
def test_a_token_without_a_known_lifetime_works_without_a_warning(capsys, claims):
    with Masters(1, open_to_all=False, token_key=KEY) as masters:
        Client(masters.addresses, Token(sign(claims, KEY))).workers()
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("text", ["", "a.b.c", "a.W10.c", "a.ü.c"])
def test_a_malformed_token_has_no_lifetime(text):
    assert expiry.token_lifetime(text) is None
