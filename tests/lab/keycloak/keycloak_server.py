"""Keycloak on a lab host. Keycloak must not run directly on this machine, because its build step connects to the system's D-Bus."""

import hashlib
import json
import ssl
import urllib.error
import urllib.parse
import urllib.request
from typing import NamedTuple

from labs import NETWORK, run, until
from support.data_servers import CACHE

VERSION = "26.7.3"
SHA256 = "77657f30b7e90d70f727712ce1c967f430fd6a5e9f458d32d8c6df0635345f47"
HOST = "spark-keycloak"
ADDRESS = f"{NETWORK}.10"
URL = f"https://{ADDRESS}:8443"
ISSUER = f"{URL}/realms/company"
MANY_GROUPS = [f"/department-of-data-engineering-{number:03}" for number in range(150)]
GROUPS = {"ada": [], "olga": ["/ops"], "vic": ["/staff"], "eve": ["/sales"], "unverified": ["/ops"], "many": [*MANY_GROUPS, "/ops"]}


class Response(NamedTuple):
    status: int
    text: str


class Browser:
    """An HTTPS client that keeps cookies and follows redirects."""

    def __init__(self, ca_file):
        https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=ca_file))
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), https, urllib.request.HTTPCookieProcessor())

    def open(self, request, form=None):
        try:
            response = self.opener.open(request, urllib.parse.urlencode(form).encode() if form else None, timeout=60)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return Response(response.status, response.read().decode())


class Keycloak:
    """A client of the server. `secret` is the client secret and the password of all users."""

    def __init__(self, ca_file, secret):
        self.browser = Browser(ca_file)
        self.secret = secret

    def is_ready(self):
        run("podman", "exec", HOST, "systemctl", "is-active", "keycloak")
        try:
            return self.browser.open(f"{ISSUER}/.well-known/openid-configuration").status == 200
        except OSError:
            return False

    def tokens(self, user, realm="company", client="spark"):
        form = {"grant_type": "password", "scope": "openid", "client_id": client, "client_secret": self.secret}
        form |= {"username": user, "password": self.secret}
        return json.loads(self.browser.open(f"{URL}/realms/{realm}/protocol/openid-connect/token", form).text)

    def administer(self, method, path, body):
        token = self.tokens("admin", "master", "admin-cli")["access_token"]
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        request = urllib.request.Request(f"{URL}/admin/realms/company{path}", json.dumps(body).encode(), headers, method=method)  # noqa: S310
        response = self.browser.open(request)
        assert response.status in (201, 204), response


def download(directory):
    archive = CACHE / f"keycloak-quarkus-dist-{VERSION}.tar.gz"
    if not archive.exists():
        artifact = f"org.keycloak:keycloak-quarkus-dist:{VERSION}:tar.gz"
        run("mvn", "-q", "dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={CACHE}", cwd=directory)
    assert hashlib.sha256(archive.read_bytes()).hexdigest() == SHA256, f"{archive} is damaged; delete it"
    return archive


def realm_definition(secret, proxy_url):
    users = [
        {
            "id": name,
            "username": name,
            "email": f"{name}@example.org",
            "emailVerified": name != "unverified",
            "firstName": name,
            "lastName": "Test",
            "enabled": True,
            "groups": groups,
            "realmRoles": ["default-roles-company"],
            "credentials": [{"type": "password", "value": secret}],
        }
        for name, groups in GROUPS.items()
    ]
    mapper = {
        "name": "groups",
        "protocol": "openid-connect",
        "protocolMapper": "oidc-group-membership-mapper",
        "config": {"claim.name": "groups", "full.path": "true", "id.token.claim": "true", "access.token.claim": "true"},
    }
    client = {
        "id": "spark",
        "clientId": "spark",
        "secret": secret,
        "redirectUris": [f"{proxy_url}/oauth2/callback"],
        "directAccessGrantsEnabled": True,
        "protocolMappers": [mapper],
    }
    groups = [{"name": path.removeprefix("/")} for path in ("/ops", "/staff", "/sales", *MANY_GROUPS)]
    return {"realm": "company", "enabled": True, "groups": groups, "users": users, "clients": [client]}


def start_keycloak(lab, home, authority, secret, proxy_url):
    """Return a `Keycloak` that has the realm `company`. The host mounts the empty directory `home` at /opt/keycloak."""
    run("tar", "-C", home, "--strip-components=1", "-xf", download(home))
    (home / "data/import").mkdir(parents=True)
    (home / "data/import/company-realm.json").write_text(json.dumps(realm_definition(secret, proxy_url)))
    key, header, certificate = authority.issue("keycloak", [ADDRESS], client=False).read_text().partition("-----BEGIN CERTIFICATE")
    (home / "key.pem").write_text(key)
    (home / "certificate.pem").write_text(header + certificate)
    environment = {
        "KC_BOOTSTRAP_ADMIN_USERNAME": "admin",
        "KC_BOOTSTRAP_ADMIN_PASSWORD": secret,
        "KC_HTTP_HOST": ADDRESS,
        "KC_HTTPS_CERTIFICATE_FILE": "/opt/keycloak/certificate.pem",
        "KC_HTTPS_CERTIFICATE_KEY_FILE": "/opt/keycloak/key.pem",
        "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1",
    }
    (home / "environment").write_text("".join(f"{name}={value}\n" for name, value in environment.items()))
    lab.on_host(HOST, "apt-get -q update && apt-get -qy --no-install-recommends install default-jre-headless")
    unit = "--unit=keycloak -p EnvironmentFile=/opt/keycloak/environment -p StandardOutput=file:/opt/keycloak/log"
    lab.on_host(HOST, f"systemd-run {unit} /opt/keycloak/bin/kc.sh start-dev --import-realm --db=dev-mem")
    server = Keycloak(authority.file, secret)
    until(server.is_ready, f"Keycloak to start; see {home}/log")
    return server
