"""A job gets the same security properties on a host and through a client bundle."""

from collections import defaultdict

import pytest
from support.daemons import spark_homes
from support.daemons.gateway_harness import submission
from support.secure_inventories import PORTS

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.client import settings
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import spark_config
from sparkd.config.portability import select_portable_defaults
from sparkd.core.values import DriverDescription, ProcessRef
from sparkd.processes.launching import driver, launch
from sparkd.settings import SparkAuth

UMASK = "spark.hadoop.fs.permissions.umask-mode"


@pytest.mark.parametrize(("users", "given", "umask"), [(False, {}, None), (True, {}, "077"), (True, {UMASK: "027"}, "027")])
def test_a_bundle_has_every_property_of_the_hosts(users, given, umask):
    variables = defaultdict(dict, PORTS, cluster_secure=True, spark_separate_users=users, spark_defaults=given, spark_auth_cipher="gcm")
    variables |= {"__sparkd_secrets": {"spark": "secret"}, "spark_warehouse_dir": "", "cluster_store_password": "password"}
    on_hosts = spark_config.application_defaults(variables, True)
    in_bundle = settings.build_spark_properties(
        variables, "secret", True, separate_users=users, inherited=select_portable_defaults(on_hosts)
    )
    assert on_hosts.items() <= in_bundle.items()
    assert (in_bundle["spark.authenticate"], in_bundle.get(UMASK)) == ("true", umask)


@pytest.mark.parametrize("kind", ["rpc", "jvm", "python"])
@pytest.mark.parametrize(
    ("users", "on_host", "submitted", "expected"),
    [(True, "", {}, ["077"]), (True, f"{UMASK} 027", {}, ["027"]), (True, f"{UMASK} 077", {UMASK: "022"}, ["022"]), (False, "", {}, [])],
)
async def test_a_worker_adds_the_umask_that_an_older_bundle_lacks(tmp_path, kind, users, on_host, submitted, expected):
    (tmp_path / "spark-defaults.conf").write_text(on_host)
    (tmp_path / "program").touch()
    (tmp_path / "work").mkdir()
    home = spark_homes.spark_home(tmp_path / "spark", "4.3")
    place = launch.LaunchContext("w", str(home), environment={"SPARK_CONF_DIR": str(tmp_path)}, as_owner=users)
    description = DriverDescription(kind.replace("rpc", "jvm"), main_class="Main", resource=str(tmp_path / "program"))
    sent = launch.override_properties(description, submission().driver_description.command if kind == "rpc" else None, submitted)
    plan, _ = await driver.prepare_driver(
        driver.Request(ProcessRef("driver", "driver-1", 1), *sent, place, f"{tmp_path}/work", SparkAuth("s"))
    )
    words = " ".join([*plan.argv, *plan.files.values()]).split()
    assert [word.strip('"').partition("=")[2] for word in words if UMASK in word] == expected
