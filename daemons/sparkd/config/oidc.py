"""The configuration keys for single sign-on with OpenID Connect. No I/O."""

from __future__ import annotations

import re

from ..settings import OidcSettings
from . import values as v
from .key import Field, Key, M

ISSUER, AUDIENCE, CA_FILE = "spark.sparkd.oidc.issuer", "spark.sparkd.oidc.audience", "spark.sparkd.oidc.caFile"


def _parse_issuer_url(text: str) -> str:
    """Return an issuer's URL. A trailing slash is kept, because the URL must equal the claim `iss`."""
    if not re.fullmatch(r"(https://[A-Za-z0-9._\[\]:-]+(/[A-Za-z0-9/._~%:-]*)?)?", text.strip()):
        raise ValueError("an HTTPS URL like https://login.example.org/realms/main")
    return text.strip()


SINGLE_SIGN_ON = (
    Key(
        ISSUER,
        "URL of the OpenID Connect provider whose tokens the web UI and the REST server accept, exactly as in the claim `iss`",
        Field(OidcSettings, "issuer"),
        _parse_issuer_url,
        M,
    ),
    Key(AUDIENCE, f"client id that a token's claim `aud` must contain; required by {ISSUER}", Field(OidcSettings, "audience"), roles=M),
    Key(
        "spark.sparkd.oidc.nameClaim",
        "claim with the user's name, which users must not be able to choose. `email` counts only if `email_verified` or `xms_edov` is true",
        Field(OidcSettings, "name_claim"),
        roles=M,
    ),
    Key(
        "spark.sparkd.oidc.groupsClaim",
        "claim with the user's groups; dots select a nested claim",
        Field(OidcSettings, "groups_claim"),
        roles=M,
    ),
    *(
        Key(
            f"spark.sparkd.oidc.{role}Groups",
            f"comma-separated groups whose members have the role {role}, unless the users file lists them",
            Field(OidcSettings, f"{role}_groups"),
            v.parse_comma_list,
            M,
        )
        for role in ("viewer", "operator")
    ),
    Key(CA_FILE, "PEM file with the CA certificates that verify the provider", roles=M, shown="the system's CA certificates"),
)
