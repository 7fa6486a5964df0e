"""Compute the Spark properties of a client bundle."""

from collections.abc import Iterable, Mapping
from typing import Any

from ...module_utils.install.settings import connectors, recommended
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.install.settings.secret_keys import is_secret
from ...module_utils.install.settings.spark_secrets import add_redaction_pattern
from ...module_utils.install.software import python_packages
from ...module_utils.sparkd.config import adaptive_defaults
from ...module_utils.sparkd.config.portability import DAEMON_PREFIXES, is_inheritable
from ...module_utils.sparkd.core.sizes import raise_cores_to_task_cpus
from ...module_utils.sparkd.shared import writes_jar
from ...module_utils.sparkd.shared.connectors import MARKER, add_connector_properties
from ...module_utils.sparkd.shared.secret_keys import REDACTION_KEY
from ...module_utils.table_catalog import settings as catalog_settings
from ..install.settings import spark_config, spark_security

#: Spark expands this reference in its TLS settings, so the bundle works in any directory. env.sh sets the variable.
BUNDLE = "${env:SPARK_CONF_DIR}"
#: The prefixes of the properties that belong to a bundle itself, and that the cluster's current defaults do not replace.
_OWN_PREFIXES = ("spark.ssl.ui.", f"spark.executorEnv.{python_packages.VARIABLE}", REDACTION_KEY, MARKER)
NO_WRITES_JAR = (
    f"The bundle lacks {writes_jar.NAME}, because the jar would replace the inventory's {writes_jar.VARIABLE} in cluster mode. "
    "Retried or overlapping appends in client mode can repeat or lose rows. "
    f"To protect them, copy SPARK_HOME/extra-jars/{writes_jar.NAME} from a host to the client's SPARK_HOME/jars."
)


def build_spark_properties(
    variables: Mapping[str, Any],
    secret: str,
    has_key_store: bool,
    environment: str = "",
    packages: Iterable[str] = (),
    separate_users: bool = False,
    inherited: Mapping[str, str] | None = None,
) -> dict[str, str]:
    """Return the properties of spark-defaults.conf. `secret` is Spark's secret, or empty for an open cluster or a viewer.

    `environment` is the directory of the cluster's Python environment, if it has one, and `packages` are the names of its packages.
    `inherited` has the deployed cluster's portable defaults.
    """
    explicit = {**(inherited or {}), **flatten_properties(variables["client_spark_defaults"])}
    found = {
        "spark.master": variables["cluster_master_url"],
        **variables["cluster_leaving_properties"],
        **spark_config.shuffle_fetch_timeouts(variables, explicit),
        **spark_config.warehouse_properties(variables),
        **catalog_settings.table_sharing_properties(variables),
        **python_packages.udf_arrow_properties(packages),
    }
    if environment:
        found[f"spark.executorEnv.{python_packages.VARIABLE}"] = environment
    if variables["spark_shuffle_service"]:
        found |= spark_config.shuffle_service_properties(variables, separate_users)
    found |= adaptive_defaults.adapt_defaults(inherited or {}, flatten_properties(variables["client_spark_defaults"]))
    if secret:
        # Without a key store, a driver's web UI would be open to everyone.
        ui = spark_security.ui_tls_properties(variables, f"{BUNDLE}/driver.p12", f"{BUNDLE}/ca.p12")
        found |= spark_security.job_properties(variables, secret, ui if has_key_store else {"spark.ui.enabled": False}, separate_users)
        if separate_users:
            found |= {
                key: value for key, value in recommended.effective_spark_defaults(variables).items() if key in spark_security.PRIVATE_OUTPUT
            }
    result: dict[str, str] = add_redaction_pattern(flatten_properties(found) | flatten_properties(variables["client_spark_defaults"]))
    result |= raise_cores_to_task_cpus(result)
    return result


def add_bundle_connector_properties(variables: Mapping[str, Any], own: Mapping[str, str], installed: list[str]) -> dict[str, str]:
    """Return a bundle's properties with the connectors' classes and settings, but without the cluster's secrets."""
    cluster = flatten_properties(connectors.s3_properties(variables, with_keys=False)) | recommended.effective_spark_defaults(variables)
    return dict(add_connector_properties(own, installed, {key: value for key, value in cluster.items() if not is_secret(key, value)}))


def select_copied_cluster_defaults(variables: Mapping[str, Any], bundle: Mapping[str, str]) -> dict[str, str]:
    """Return the properties of a bundle that are copies of the cluster's defaults."""
    chosen = flatten_properties(variables["client_spark_defaults"])
    return {key: value for key, value in bundle.items() if is_inheritable(key) and not key.startswith(_OWN_PREFIXES) and key not in chosen}


def describe_omitted_defaults(variables: Mapping[str, Any], bundle: Mapping[str, str]) -> str:
    """Return a message that names the entries of spark_defaults that a bundle lacks, or an empty string."""
    defaults = recommended.effective_spark_defaults(variables)
    if not adaptive_defaults.migrates_cached_blocks(bundle):  # The bundle omits this timeout on purpose.
        defaults.pop(adaptive_defaults.CACHED_TIMEOUT, None)
    names = ", ".join(key for key in defaults if key not in bundle and not key.startswith(DAEMON_PREFIXES))
    if not names:
        return ""
    return (
        f"Client-mode drivers of this bundle do not get these entries of spark_defaults: {names}. A bundle copies only deployed "
        "defaults that are not secret and do not depend on a host. If such a driver needs an entry, set it in client_spark_defaults."
    )


def can_include_writes_jar(variables: Mapping[str, Any]) -> bool:
    """Return whether a bundle may add the jar for writes to SPARK_DIST_CLASSPATH.

    spark-submit sends that variable with a driver in cluster mode, and an Apache worker then ignores its own value.
    """
    if spark_config.uses_sparkd(variables):
        return True
    # The client role does not load the defaults of these two variables.
    environment = [variables.get(name) for name in ("spark_environment", "spark_environment_lines")]
    return writes_jar.VARIABLE not in str(environment)
