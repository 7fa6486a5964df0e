"""Tests the web UI's protection against CSRF and DNS rebinding, and its decommission rules."""

from __future__ import annotations

import socket
from typing import Any, Literal

import pytest

from sparkd.http.ui import rendering as ui_pages
from sparkd.http.ui.guard import cross_site_error, host_to_check_for_dns_rebinding, is_known_host, may_decommission

HOST = {"Host": "spark82:8080"}


@pytest.mark.parametrize(
    "headers",
    [
        {},  # curl
        {"Origin": "http://spark82:8080"},
        {"Origin": "http://SPARK82:8080", "Sec-Fetch-Site": "same-origin"},
        {"Referer": "http://spark82:8080/driver/?driverId=x"},
        {"Origin": "https://ui.example.com", "X-Forwarded-Host": "ui.example.com"},
    ],
)
def test_same_origin_and_non_browser_requests_are_accepted(headers: dict[str, str]) -> None:
    assert cross_site_error(HOST | headers) is None


@pytest.mark.parametrize(
    "headers",
    [
        {"Origin": "http://evil.example"},
        {"Origin": "http://spark82:9999"},
        {"Origin": "http://spark82"},
        {"Origin": "null"},
        {"Origin": "http://[broken"},
        {"Origin": "http://spark82:8080", "Sec-Fetch-Site": "cross-site"},
        {"Sec-Fetch-Site": "same-site"},
        {"Sec-Fetch-Site": "none"},
        {"Referer": "http://evil.example/spark82:8080"},
        {"Origin": "http://spark82:8080@evil.example"},
    ],
)
def test_cross_site_requests_are_rejected(headers: dict[str, str]) -> None:
    why = cross_site_error(HOST | headers)
    assert why is not None
    assert "another site" in why


@pytest.mark.parametrize(
    ("rule", "remote", "headers", "may"),
    [
        ("ALLOW", "10.0.0.1", {}, True),
        ("DENY", "127.0.0.1", {}, False),
        ("LOCAL", "127.0.0.1", {}, True),
        ("LOCAL", "127.9.9.9", {}, True),
        ("LOCAL", "::1", {}, True),
        ("LOCAL", "::ffff:127.0.0.1", {}, True),
        ("LOCAL", "10.0.0.1", {}, False),
        ("LOCAL", "::ffff:10.0.0.1", {}, False),
        ("LOCAL", "127.0.0.1", {"X-Forwarded-For": "10.0.0.1"}, False),
        ("LOCAL", None, {}, False),
        ("LOCAL", "localhost", {}, False),
    ],
)
def test_decommission(rule: Literal["DENY", "LOCAL", "ALLOW"], remote: str | None, headers: dict[str, str], may: bool) -> None:
    assert may_decommission(rule, remote, headers) is may


@pytest.mark.parametrize(
    ("host", "name"),
    [
        ("evil.example:8080", "evil.example"),
        ("EVIL.example.", "evil.example"),
        ("", "?"),
        ("[broken", "?"),
        ("spark82:8080", ""),
        ("localhost:8080", ""),
        ("x.localhost", ""),
        ("10.0.0.5:8080", ""),
        ("[fd00::5]:8080", ""),
    ],
)
def test_host_names_that_need_a_rebinding_check(host: str, name: str) -> None:
    assert host_to_check_for_dns_rebinding({"Host": host, "Origin": f"http://{host}"}) == name
    assert host_to_check_for_dns_rebinding({"Host": host}) == "", "curl"


def test_allowed_host_matching() -> None:
    assert is_known_host("h1.example.org", {"H1.example.org"})
    assert is_known_host("ui.example.org", {".example.org"})
    assert not is_known_host("example.org.evil.example", {".example.org", "example.org"})
    assert not is_known_host("evilexample.org", {".example.org"})


def test_host_name_lookup_is_retried_until_it_succeeds(monkeypatch: pytest.MonkeyPatch) -> None:
    answers: list[Any] = [OSError("no resolver"), ("h1.example.org", ["h1"], ["10.0.0.5"])]

    def resolve(_: str) -> Any:
        answer = answers.pop(0)
        if isinstance(answer, OSError):
            raise answer
        return answer

    ui_pages._resolve_host_aliases.cache_clear()
    monkeypatch.setattr(socket, "gethostname", lambda: "box")
    monkeypatch.setattr(socket, "gethostbyaddr", resolve)
    assert ui_pages.resolve_own_host_names() == {"box"}
    assert ui_pages.resolve_own_host_names() == ui_pages.resolve_own_host_names() == {"box", "h1", "h1.example.org"}
    ui_pages._resolve_host_aliases.cache_clear()
