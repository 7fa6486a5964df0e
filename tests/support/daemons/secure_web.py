"""Certificates, users and settings for tests of the web UI and the REST API with TLS."""

from __future__ import annotations

import base64
import ssl
from pathlib import Path

import bcrypt

from sparkd.http.security.auth import sign
from sparkd.settings import MasterSettings, RestSettings, TlsFiles, WebSettings, WorkerSettings
from sparkd.util.tls import client_context
from support.certificates import Authority

KEY = bytes(range(32))
PASSWORDS = {"vera": "vera's pässword: 1", "otto": "otto's password"}


def user_line(name: str, password: str, role: str) -> str:
    """Return a line of a users file with the cheapest bcrypt cost."""
    return f"{name}:{bcrypt.hashpw(password.encode()[:72], bcrypt.gensalt(4)).decode()}:{role}\n"


def basic(name: str, password: str = "") -> dict[str, str]:
    """Return the Authorization header of a user."""
    return {"Authorization": "Basic " + base64.b64encode(f"{name}:{password or PASSWORDS[name]}".encode()).decode()}


def bearer(**claims: object) -> dict[str, str]:
    """Return the Authorization header of a token with these claims."""
    return {"Authorization": f"Bearer {sign(claims, KEY)}"}


class SecureWeb:
    """The files of a secure cluster with the viewer vera and the operator otto."""

    def __init__(self, directory: Path) -> None:
        self.ca = Authority(directory)
        self.master_key = self.ca.issue("master")
        self.host_key = self.ca.issue("host", client=False)
        self.users = directory / "users"
        self.users.touch(0o600)
        self.users.write_text(user_line("vera", PASSWORDS["vera"], "viewer") + user_line("otto", PASSWORDS["otto"], "operator"))

    def master(self, history_url: str = "") -> MasterSettings:
        """Return a master's settings with free loopback ports."""
        tls = TlsFiles(self.ca.file, self.master_key)
        web = WebSettings("127.0.0.1", 0, proxy="", history_url=history_url, tls=tls, users_file=self.users)
        return MasterSettings("127.0.0.1", web=web, rest=RestSettings(port=0, token_key=KEY, tls=tls, users_file=self.users))

    def worker(self) -> WorkerSettings:
        """Return a worker's settings with a free loopback port."""
        web = WebSettings("127.0.0.1", 0, proxy="", tls=TlsFiles(self.ca.file, self.host_key))
        return WorkerSettings("127.0.0.1", (("127.0.0.1", 7077),), web=web)

    def context(self, key_file: Path | None = None) -> ssl.SSLContext:
        """Return a client's TLS context."""
        return client_context(self.ca.file, key_file)
