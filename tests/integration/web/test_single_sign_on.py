"""Single sign-on in Chromium, through the real oauth2-proxy and HAProxy as in the manual, with oidc-provider-mock as the provider."""

from __future__ import annotations

import contextlib
import json
import os
import secrets
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster_helpers import leading
from playwright.sync_api import Browser, Page, expect, sync_playwright
from support.daemons.secure_web import SecureWeb, basic
from support.polling import until

from sparkd import cli
from sparkd.settings import TlsFiles
from sparkd.up import LocalCluster, Shape, free_ports

pytestmark = pytest.mark.interop

HOST = "spark.example.test"
TIMEOUT_S = 60
#: oidc-provider-mock 0.3.4 does not work with authlib 1.10.
PACKAGES = ("oidc-provider-mock==0.3.4", "authlib==1.6.*")
PROVIDER = """
import json, sys
from oidc_provider_mock import User, app
users = [User(sub=name, claims=claims) for name, claims in json.loads(sys.argv[3]).items()]
app(user_claims=users).run("127.0.0.1", int(sys.argv[1]), ssl_context=(sys.argv[2], sys.argv[2]), use_reloader=False, use_debugger=False)
"""
GROUPS = {"ada": [], "olga": ["ops"], "vic": ["staff"], "eve": ["sales"]}
OAUTH2_PROXY = """
provider = "oidc"
oidc_issuer_url = "{issuer}"
client_id = "spark"
client_secret = "{secret}"
cookie_secret = "{secret}"
cookie_refresh = "1m"
email_domains = ["*"]
pass_authorization_header = true
redirect_url = "{url}/oauth2/callback"
upstreams = ["http://127.0.0.1:{balancer}"]
https_address = "127.0.0.1:{port}"
tls_cert_file = "{key}"
tls_key_file = "{key}"
provider_ca_files = ["{ca}"]
"""
HAPROXY = """
listen leader
  mode http
  bind 127.0.0.1:{balancer}
  timeout connect 5s
  timeout client 1m
  timeout server 1m
  option httpchk GET /leader
  default-server check inter 1s on-marked-down shutdown-sessions ssl ca-file {ca}
"""


def program(name: str, advice: str) -> str:
    if (found := shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")) is None:
        pytest.skip(f"no {name} in PATH: {advice}")
    return found


def provider_python() -> Path:
    """Return the Python of the provider's virtual environment, which is created on first use."""
    directory = Path(os.environ.get("SPARK_HA_CACHE") or Path.home() / ".cache" / "spark-ha") / PACKAGES[0].replace("==", "-")
    if not (directory / "installed").exists():
        subprocess.run([sys.executable, "-m", "venv", directory], check=True)
        subprocess.run([directory / "bin" / "python", "-m", "pip", "install", "--quiet", *PACKAGES], check=True)
        (directory / "installed").touch()
    return directory / "bin" / "python"


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def server(log: Path, port: int, *command: object) -> Iterator[subprocess.Popen]:
    with log.open("w") as output, subprocess.Popen(list(map(str, command)), stdout=output, stderr=output) as process:
        try:
            until(lambda: listens(port), TIMEOUT_S, log.read_text)
            yield process
        finally:
            process.kill()


def logged_in(browser: Browser, url: str, name: str) -> Page:
    tab = browser.new_page(ignore_https_errors=True)
    tab.goto(url)
    tab.get_by_role("button", name="Sign in with OpenID Connect").click()
    tab.get_by_role("button", name=name, exact=True).click()
    tab.wait_for_url(url)
    return tab


@pytest.mark.usefixtures("zookeeper_jars")
def test_logins_through_a_failover_and_a_provider_outage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    oauth2_proxy = program("oauth2-proxy", "install it, for example from conda-forge")
    haproxy, chromium = program("haproxy", "apt-get install haproxy"), program("chromium", "apt-get install chromium")
    python, secure, (provider_port, balancer, port) = provider_python(), SecureWeb(tmp_path), free_ports(3)
    monkeypatch.setenv("no_proxy", "*")
    with secure.users.open("a") as file:
        file.write("ada@example.org::operator\n")
    issuer, url = f"https://127.0.0.1:{provider_port}", f"https://{HOST}:{port}"
    values = {"issuer": issuer, "url": url, "balancer": balancer, "port": port, "key": secure.host_key, "ca": secure.ca.file}
    oidc = {"issuer": issuer, "audience": "spark", "caFile": str(secure.ca.file), "viewerGroups": "staff", "operatorGroups": "ops"}
    properties = {f"spark.sparkd.oidc.{name}": value for name, value in oidc.items()}
    properties |= {"spark.sparkd.web.usersFile": str(secure.users), "spark.sparkd.ui.allowedHosts": HOST}
    shape = Shape(
        masters=2, workers=0, zookeeper=1, tokens=True, web_tls=TlsFiles(secure.ca.file, secure.master_key), properties=properties
    )
    users = {name: {"email": f"{name}@example.org", "email_verified": True, "groups": groups} for name, groups in GROUPS.items()}
    with contextlib.ExitStack() as stack:

        def start(name: str, listening: int, *command: object) -> subprocess.Popen:
            return stack.enter_context(server(tmp_path / f"{name}.log", listening, *command))

        provider = start("provider", provider_port, python, "-c", PROVIDER, provider_port, secure.host_key, json.dumps(users))
        cluster = stack.enter_context(LocalCluster(tmp_path / "up", shape))
        first, masters = leading(cluster).name, {master.name: f"127.0.0.1:{master.web}" for master in cluster.ports.masters}
        servers = "".join(f"  server {name} {address} verifyhost localhost\n" for name, address in masters.items())
        (tmp_path / "haproxy.cfg").write_text(HAPROXY.format(**values) + servers)
        (tmp_path / "proxy.cfg").write_text(OAUTH2_PROXY.format(**values, secret=secrets.token_hex(16)))
        start("haproxy", balancer, haproxy, "-db", "-f", tmp_path / "haproxy.cfg")
        start("proxy", port, oauth2_proxy, "--config", tmp_path / "proxy.cfg")
        until(lambda: "is DOWN" in (tmp_path / "haproxy.log").read_text(), TIMEOUT_S, "HAProxy still uses the standby")
        # The provider's login page refers to a style sheet on the internet.
        rules = f"--host-resolver-rules=MAP {HOST} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"
        playwright = stack.enter_context(sync_playwright())
        browser = playwright.chromium.launch(executable_path=chromium, args=["--no-sandbox", "--no-proxy-server", rules])
        expect.set_options(timeout=TIMEOUT_S * 1000)

        driver_id = cluster.submit("true")
        page = f"{url}/driver/?driverId={driver_id}"
        ada, olga, vic, eve = (logged_in(browser, page, name) for name in GROUPS)
        expect(eve.locator("body")).to_contain_text("eve@example.org, which is not a listed user")
        for tab, buttons in ((ada, 1), (olga, 1), (vic, 0)):
            expect(tab.locator(".headline .state")).to_have_text("SUBMITTED")
            expect(tab.get_by_role("button", name="Kill")).to_have_count(buttons)

        # The provider's page stands in for another site. The browser adds the proxy's cookie to this form.
        olga.goto(issuer)
        fields = f'<input name="id" value="{driver_id}"><input name="terminate" value="true">'
        olga.set_content(f'<form method="post" action="{url}/driver/kill/">{fields}<button>Send</button></form>')
        olga.get_by_role("button").click()
        expect(olga.locator("body")).to_contain_text("The request comes from another site")

        # The next leader starts without the provider, and the open page follows the failover.
        provider.kill()
        until(lambda: not listens(provider_port), TIMEOUT_S)
        standby = next(name for name in masters if name != first)
        cluster.stop(standby)
        cluster.start_one(standby)
        until(cluster.standbys, TIMEOUT_S)
        cluster.kill(first, restart=False)
        assert leading(cluster).name == standby
        expect(ada.locator(".master.leader")).to_contain_text(str(next(one.port for one in cluster.ports.masters if one.name == standby)))
        ada.get_by_role("button", name="Kill").click()
        ada.get_by_role("dialog").get_by_role("button", name="Kill").click()
        expect(ada.locator(".headline .state")).to_have_text("KILLED")
        assert ada.url.startswith(url)
        local = browser.new_page(ignore_https_errors=True, extra_http_headers=basic("otto"))
        assert local.goto(f"https://{masters[standby]}/json/").status == 200

        rest = ",".join(f"{host}:{number}" for host, number in cluster.rest)
        options = ["--masters", rest, "--token-file", str(cluster.token_key_file), "--ca-file", str(secure.ca.file)]
        assert cli.run(["revoke", "--subject", "olga@example.org", *options]) == 0
        assert (olga.goto(page).status, vic.goto(page).status) == (403, 200)
