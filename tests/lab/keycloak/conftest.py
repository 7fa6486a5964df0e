"""One lab host for Keycloak. The masters and the proxies run on loopback, so this scenario deploys no cluster."""

import contextlib
import os
import shutil

import pytest
from labs import Scenario

from .keycloak_server import ADDRESS, HOST
from .sign_on_site import Site


@pytest.fixture(scope="package")
def keycloak_home(tmp_path_factory):
    return tmp_path_factory.mktemp("keycloak")


@pytest.fixture(scope="package")
def scenario(keycloak_home):
    if os.geteuid() != 0:
        pytest.skip("needs root")
    for program in ("mvn", "haproxy", "oauth2-proxy"):
        if not shutil.which(program):
            pytest.skip(f"needs {program} in PATH")
    groups = {"all": {HOST: {"ansible_host": ADDRESS, "ansible_user": "admin"}}}
    return Scenario("keycloak", groups=groups, example=None, volumes=(f"{keycloak_home}:/opt/keycloak",))


@pytest.fixture(scope="package")
def site(lab, keycloak_home, tmp_path_factory):
    with contextlib.ExitStack() as stack:
        yield Site(lab, keycloak_home, tmp_path_factory.mktemp("site"), stack)
