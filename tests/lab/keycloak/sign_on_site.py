"""Masters on loopback, behind the proxies of docs/single-sign-on.md."""

import html
import re
import secrets
import subprocess
import sys

from support.daemons.secure_web import SecureWeb
from support.data_servers import ROOT, running
from support.polling import until

from sparkd.settings import TlsFiles
from sparkd.up import LocalCluster, Shape, free_ports

from .keycloak_server import ISSUER, Browser, start_keycloak

TIMEOUT_S = 90
#: This replaces the manual's minute, so that the tests need not wait for it.
REFRESH_S = 5


def manual(language, replacements):
    """Return the manual's code block in a language, with the example's values replaced."""
    text = re.search(rf"(?s)```{language}\n(.*?)```", (ROOT / "docs/single-sign-on.md").read_text())[1]
    for example, actual in replacements.items():
        assert example in text
        text = text.replace(example, str(actual))
    return text


class Site:
    """Keycloak, two masters with a queued driver, and both proxies."""

    def __init__(self, lab, keycloak_home, directory, stack):
        self.directory = directory
        self.secure = SecureWeb(directory)
        self.secret = secrets.token_hex(16)
        self.proxy_port, self.balancer_port = free_ports(2)
        self.url = f"https://localhost:{self.proxy_port}"
        self.keycloak = start_keycloak(lab, keycloak_home, self.secure.ca, self.secret, self.url)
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
