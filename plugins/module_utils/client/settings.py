"""Compute the Spark properties of a client bundle."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import connectors, python_packages, spark_config, spark_security
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.property_text import written
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.secret_keys import is_secret
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.spark_secrets import with_redaction
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.connectors import configured

#: Spark expands this reference in its TLS settings, so the bundle works in any directory. env.sh sets the variable.
BUNDLE = "${env:SPARK_CONF_DIR}"


def properties(
    variables: Mapping[str, Any],
    secret: str,
    has_key_store: bool,
    environment: str = "",
    packages: Iterable[str] = (),
    separate_users: bool = False,
) -> dict[str, str]:
    """Return the properties of spark-defaults.conf. `secret` is Spark's secret, or empty for an open cluster or a viewer.

    `environment` is the directory of the cluster's Python environment, if it has one, and `packages` are the names of its packages.
    """
    found = {
        "spark.master": variables["cluster_master_url"],
        **variables["cluster_leaving_properties"],
        "spark.shuffle.io.connectionTimeout": f"{variables['spark_worker_timeout_s']}s",
        **spark_config.warehouse_properties(variables),
        **python_packages.udf_properties(packages),
    }
    if environment:
        found[f"spark.executorEnv.{python_packages.VARIABLE}"] = environment
    if variables["spark_shuffle_service"]:
        found |= {"spark.shuffle.service.enabled": True, "spark.shuffle.service.port": variables["spark_shuffle_port"]}
    if secret:
        # Without a key store, a driver's web UI would be open to everyone.
        ui = spark_security.ui_properties(variables, f"{BUNDLE}/driver.p12", f"{BUNDLE}/ca.p12")
        found |= spark_security.job_properties(variables, secret, ui if has_key_store else {"spark.ui.enabled": False}, separate_users)
        # The defaults of the role spark are not defined in this play, and a lookup would fail the task.
        if separate_users and "spark_defaults" in set(variables):
            found |= {key: value for key, value in written(variables["spark_defaults"]).items() if key in spark_security.PRIVATE_OUTPUT}
    result: dict[str, str] = with_redaction(written(found) | written(variables["client_spark_defaults"]))
    return result


def with_connectors(variables: Mapping[str, Any], own: Mapping[str, str], installed: list[str]) -> dict[str, str]:
    """Return a bundle's properties with the connectors' classes and settings, but without the cluster's secrets."""
    given = variables["spark_defaults"] if "spark_defaults" in set(variables) else {}
    cluster = written(connectors.s3_properties(variables, with_keys=False)) | written(given)
    return dict(configured(own, installed, {key: value for key, value in cluster.items() if not is_secret(key, value)}))
