"""Convert sparkd's authentication settings to Spark's properties."""

from __future__ import annotations

from collections.abc import Mapping

from ...settings import SparkAuth

AUTHENTICATE = "spark.authenticate"
SECRET_KEY = "spark.authenticate.secret"  # noqa: S105 This is the name of a property.
#: Executors read the secret from this variable (org.apache.spark.SecurityManager). Drivers need the property instead.
SECRET_VARIABLE = "_SPARK_AUTH_SECRET"  # noqa: S105 This is the name of a variable.
CIPHERS = {"gcm": "AES/GCM/NoPadding", "ctr": "AES/CTR/NoPadding"}


def cipher_properties(auth: SparkAuth) -> dict[str, str]:
    """Return the properties that select the cipher, which must match on both sides of a connection."""
    if auth.cipher == "sasl":
        return {"spark.network.crypto.enabled": "false"}
    return {
        "spark.network.crypto.enabled": "true",
        "spark.network.crypto.cipher": CIPHERS[auth.cipher],
        "spark.network.crypto.authEngineVersion": str(auth.version),
    }


def auth_properties(auth: SparkAuth | None) -> dict[str, str]:
    """Return the properties with which a JVM joins the cluster, including the secret."""
    if auth is None:
        return {}
    fallback = {"spark.network.crypto.saslFallback": str(auth.sasl_fallback).lower()}
    return {AUTHENTICATE: "true", SECRET_KEY: auth.secret} | cipher_properties(auth) | fallback


def format_properties(properties: Mapping[str, str]) -> str:
    """Format properties for an error message."""
    return ", ".join(f"{key}={value}" for key, value in properties.items())
