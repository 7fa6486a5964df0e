"""Single sign-on with Keycloak, and with the files for oauth2-proxy and HAProxy from docs/single-sign-on.md."""

import contextlib
import html
import os
import re
import secrets
import shutil
import subprocess
import sys
import time

import keycloak_lab
import pytest
from data_servers import ROOT, running
from keycloak_lab import ISSUER, Browser
from polling import until
from secure_web import SecureWeb

from sparkd.settings import TlsFiles
from sparkd.up import LocalCluster, Shape, free_ports

TIMEOUT_S = 90
#: This replaces the manual's minute, so that the tests need not wait for it.
REFRESH_S = 5
KILL_FORM = "/driver/kill"


def manual(language, replacements):
    """Return the manual's code block in a language, with the example's values replaced."""
    text = re.search(rf"(?s)```{language}\n(.*?)```", (ROOT / "docs/single-sign-on.md").read_text())[1]
    for example, actual in replacements.items():
        assert example in text
        text = text.replace(example, str(actual))
    return text


class Site:
    """Keycloak, two masters with a queued driver, and both proxies."""

    def __init__(self, directory, stack):
        self.directory = directory
        self.secure = SecureWeb(directory)
        self.secret = secrets.token_hex(16)
        self.proxy_port, self.balancer_port = free_ports(2)
        self.url = f"https://localhost:{self.proxy_port}"
        self.keycloak = stack.enter_context(keycloak_lab.keycloak(directory, self.secure.ca, self.secret, self.url))
        self.cluster = stack.enter_context(self._cluster())
        stack.enter_context(self._haproxy())
        stack.enter_context(self._oauth2_proxy())
        until(lambda: "is DOWN" in (directory / "haproxy.log").read_text(), TIMEOUT_S, "HAProxy still uses the standby")
        self.page = f"{self.url}/driver/?driverId={self.cluster.submit('true')}"

    def _cluster(self):
        with self.secure.users.open("a") as users:
            users.write("Ada@example.org::operator\n")
        properties = {
            "spark.sparkd.oidc.issuer": ISSUER,
            "spark.sparkd.oidc.audience": "spark",
            "spark.sparkd.oidc.caFile": str(self.secure.ca.file),
            "spark.sparkd.oidc.viewerGroups": "/staff",
            "spark.sparkd.oidc.operatorGroups": "/ops",
            "spark.sparkd.web.usersFile": str(self.secure.users),
            "spark.sparkd.ui.allowedHosts": "localhost",
        }
        tls = TlsFiles(self.secure.ca.file, self.secure.master_key)
        return LocalCluster(
            self.directory / "up", Shape(masters=2, workers=0, zookeeper=1, tokens=True, web_tls=tls, properties=properties)
        )

    def _haproxy(self):
        replacements = {"8079": self.balancer_port, "/etc/haproxy/spark-ca.pem": self.secure.ca.file}
        for number, master in enumerate(self.cluster.ports.masters, 1):
            replacements[f"master{number}:8080 verifyhost master{number}"] = f"127.0.0.1:{master.web} verifyhost localhost"
        config = self.directory / "haproxy.cfg"
        config.write_text(manual("text", replacements))
        return running(["haproxy", "-db", "-f", config], self.directory / "haproxy.log", ("127.0.0.1", self.balancer_port))

    def _oauth2_proxy(self):
        replacements = {
            "8079": self.balancer_port,
            '":443"': f'"127.0.0.1:{self.proxy_port}"',
            '"1m"': f'"{REFRESH_S}s"',
            "https://login.example.org": ISSUER,
            "https://spark.example.org": self.url,
            "SECRET": self.secret,
            "/etc/oauth2-proxy/spark.pem": self.secure.host_key,
            "/etc/oauth2-proxy/spark.key": self.secure.host_key,
        }
        config = self.directory / "proxy.cfg"
        config.write_text(manual("toml", replacements) + f'provider_ca_files = ["{self.secure.ca.file}"]\n')
        return running(["oauth2-proxy", "--config", config], self.directory / "proxy.log", ("127.0.0.1", self.proxy_port))

    def log_in(self, user):
        """Post Keycloak's login form. Return the browser and the last response."""
        browser = Browser(self.secure.ca.file)
        form = browser.open(f"{self.url}/oauth2/start?rd=/").text
        action = html.unescape(re.search(r'action="([^"]+)"', form)[1])
        return browser, browser.open(action, {"username": user, "password": self.secret})

    def sparkd(self, token, name, *arguments):
        token_file = self.directory / "token"
        token_file.touch(0o600)
        token_file.write_text(token)
        masters = ",".join(f"{host}:{port}" for host, port in self.cluster.rest)
        options = ["--masters", masters, "--ca-file", self.secure.ca.file, "--token-file", token_file]
        command = [sys.executable, "-m", "sparkd.cli", name, *options, *arguments]
        return subprocess.run(command, capture_output=True, text=True, timeout=2 * TIMEOUT_S)

    def id_token(self, user):
        return self.keycloak.tokens(user)["id_token"]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    if os.geteuid() != 0:
        pytest.skip("needs root")
    for program in ("mvn", "haproxy", "oauth2-proxy"):
        if not shutil.which(program):
            pytest.skip(f"needs {program} in PATH")
    with contextlib.ExitStack() as stack:
        yield Site(tmp_path_factory.mktemp("keycloak"), stack)


@pytest.mark.parametrize(("user", "is_operator"), [("ada", True), ("many", True), ("vic", False)])
def test_the_list_of_users_or_a_group_gives_the_role(site, user, is_operator):
    browser, _ = site.log_in(user)
    page = browser.open(site.page)
    assert (page.status, KILL_FORM in page.text) == (200, is_operator)
    assert site.sparkd(site.id_token(user), "submit", "--", "true").returncode == (0 if is_operator else 1)


def test_a_user_without_a_role_is_rejected(site):
    _, response = site.log_in("eve")
    assert response.status == 403


def test_the_proxy_logs_why_it_rejects_an_unverified_address(site):
    _, response = site.log_in("unverified")
    assert response.status == 500
    assert "isn't verified" in (site.directory / "proxy.log").read_text()
    assert "email_verified" in site.sparkd(site.id_token("unverified"), "list").stderr


def test_an_access_token_works_with_the_recommended_mapper(site):
    rejected = site.sparkd(site.keycloak.tokens("ada")["access_token"], "list")
    assert "pass the ID token, or add an Audience mapper" in rejected.stderr
    config = {"included.client.audience": "spark", "access.token.claim": "true"}
    mapper = {"name": "audience", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper", "config": config}
    site.keycloak.administer("POST", "/clients/spark/protocol-mappers/models", mapper)
    assert site.sparkd(site.keycloak.tokens("ada")["access_token"], "list").returncode == 0


def test_a_revoked_session_returns_unless_the_user_is_disabled(site):
    browser, _ = site.log_in("olga")
    revoke = (site.id_token("ada"), "revoke", "--subject", "olga@example.org")
    assert "disable the user at the provider" in site.sparkd(*revoke).stdout
    time.sleep(REFRESH_S + 2)
    assert browser.open(site.page).status == 200
    site.keycloak.administer("PUT", "/users/olga", {"enabled": False})
    assert site.sparkd(*revoke).returncode == 0
    time.sleep(REFRESH_S + 2)
    assert browser.open(site.page).status == 403


def test_follow_exits_when_the_token_expires_and_leaves_the_driver(site):
    site.keycloak.administer("PUT", "", {"accessTokenLifespan": 1})  # The masters' allowance for clock skew still admits the submission.
    token = site.id_token("ada")
    site.keycloak.administer("PUT", "", {"accessTokenLifespan": 300})
    done = site.sparkd(token, "submit", "--follow", "--", "true")
    assert done.returncode == 1 and "has expired" in done.stderr
    driver = re.search(r"driver-[\d-]+", done.stderr)[0]
    assert site.cluster.client().driver(driver)["state"] == "SUBMITTED"


def test_a_session_survives_a_key_rotation_and_a_failover(site):
    browser, _ = site.log_in("many")
    key = {"name": "new", "providerId": "rsa-generated", "providerType": "org.keycloak.keys.KeyProvider", "config": {"priority": ["200"]}}
    site.keycloak.administer("POST", "/components", key)
    until(lambda: site.sparkd(site.id_token("ada"), "list").returncode == 0, TIMEOUT_S, "the leader rejects the new key")
    site.cluster.kill(site.cluster.leader(), restart=False)
    site.cluster.wait_alive()
    time.sleep(REFRESH_S + 2)
    until(lambda: KILL_FORM in browser.open(site.page).text, TIMEOUT_S, "the new leader rejects the session")
