"""Single sign-on with Keycloak, and with the files for oauth2-proxy and HAProxy from docs/single-sign-on.md."""

import re
import time

import pytest
from support.polling import until

from .sign_on_site import REFRESH_S, TIMEOUT_S

KILL_FORM = "/driver/kill"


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
    assert response.status == 403, "this test needs the manual's version of oauth2-proxy; older versions respond with 500"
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


@pytest.mark.lab_last
def test_a_session_survives_a_key_rotation_and_a_failover(site):
    browser, _ = site.log_in("many")
    key = {"name": "new", "providerId": "rsa-generated", "providerType": "org.keycloak.keys.KeyProvider", "config": {"priority": ["200"]}}
    site.keycloak.administer("POST", "/components", key)
    until(lambda: site.sparkd(site.id_token("ada"), "list").returncode == 0, TIMEOUT_S, "the leader rejects the new key")
    site.cluster.kill(site.cluster.leader(), restart=False)
    site.cluster.wait_alive()
    time.sleep(REFRESH_S + 2)
    until(lambda: KILL_FORM in browser.open(site.page).text, TIMEOUT_S, "the new leader rejects the session")
