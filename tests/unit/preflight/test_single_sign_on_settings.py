"""The variables spark_oidc_* pass preflight, and reach a master's settings."""

from pathlib import Path

import pytest
from support.inventories import one
from support.secure_inventories import problems

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_java_options
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.key_values import non_default_sparkd_options
from sparkd.config.loader import ConfigError, load_master_settings
from sparkd.settings import OidcSettings

VARIABLES = {
    "spark_oidc_issuer": "https://login.example.org/main/",
    "spark_oidc_audience": "spark",
    "spark_oidc_name_claim": "sub",
    "spark_oidc_groups_claim": "roles",
    "spark_oidc_viewer_groups": ["All Staff", "/guests"],
    "spark_oidc_operator_groups": ["ops"],
    "spark_oidc_ca_file": "/etc/company.pem",
}


def test_variables_reach_the_master(tmp_path: Path) -> None:
    def load(properties: dict) -> OidcSettings | None:
        return load_master_settings(["--host", "127.0.0.1"], {"SPARK_MASTER_OPTS": format_java_options(properties)}).oidc

    assert problems(**VARIABLES) == [] and non_default_sparkd_options(VARIABLES, "worker") == {}
    (tmp_path / "users").touch(0o600)
    options, users = non_default_sparkd_options(VARIABLES, "master"), {"spark.sparkd.web.usersFile": str(tmp_path / "users")}
    issuer, groups = VARIABLES["spark_oidc_issuer"], (("All Staff", "/guests"), ("ops",))
    assert load(options | users) == OidcSettings(issuer, "spark", "sub", "roles", *groups, Path("/etc/company.pem"))
    assert load(users) is None
    for incomplete, needed in ((options, "usersFile"), (users | {"spark.sparkd.oidc.issuer": issuer}, "audience")):
        with pytest.raises(ConfigError, match=needed):
            load(incomplete)


@pytest.mark.parametrize(
    ("change", "variable", "warning"),
    [
        ({"cluster_secure": False}, "spark_oidc_issuer", False),
        ({"spark_oidc_issuer": "http://login.example.org"}, "spark_oidc_issuer", False),
        ({"spark_oidc_issuer": ""}, "spark_oidc_audience", True),
        ({"spark_oidc_audience": ""}, "spark_oidc_audience", False),
        ({"spark_oidc_name_claim": "preferred_username"}, "spark_oidc_name_claim", True),
        ({"spark_oidc_name_claim": "name"}, "spark_oidc_name_claim", False),
        ({"spark_oidc_name_claim": "nickname"}, "spark_oidc_name_claim", False),
        ({"spark_oidc_name_claim": "given_name"}, "spark_oidc_name_claim", False),
        ({"spark_oidc_name_claim": "family_name "}, "spark_oidc_name_claim", False),
        ({"spark_oidc_operator_groups": ["cn=ops,dc=org"]}, "spark_oidc_operator_groups", False),
        ({"spark_oidc_ca_file": "files/ca.pem"}, "spark_oidc_ca_file", False),
        ({"spark_oidc_ca_file": "/tmp/ca.pem"}, "spark_oidc_ca_file", False),
    ],
)
def test_preflight(change: dict, variable: str, warning: bool) -> None:
    found = one(problems(**VARIABLES | change))
    assert (found.variable.partition(",")[0], found.warning) == (variable, warning)


@pytest.mark.parametrize(
    ("variable", "value"),
    [
        ("spark_daemon_properties", {"spark.sparkd.oidc.nameClaim": "name"}),
        ("spark_environment", {"SPARK_MASTER_OPTS": "-Dspark.sparkd.oidc.nameClaim=name"}),
        ("spark_environment_lines", ['SPARK_MASTER_OPTS="$SPARK_MASTER_OPTS -Dspark.sparkd.oidc.nameClaim=name"']),
    ],
)
def test_an_editable_claim_in_a_masters_property_is_rejected(variable: str, value: object) -> None:
    found = one(problems(**{variable: value}))
    assert (found.variable.partition(",")[0], found.warning) == (variable, False)
