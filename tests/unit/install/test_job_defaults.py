"""The recommended defaults for partitions, results, idle sessions and local masters follow the inventory and the job."""

import ast
import dataclasses
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from support.computed_defaults import host_variables, portable_defaults

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import settings as connect_settings
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import job_defaults
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.client import settings as bundle_settings
from sparkd.client.projects import job_site
from sparkd.config import files
from sparkd.config.adaptive_defaults import CACHED_TIMEOUT, COALESCED_PARTITIONS, INPUT_PARTITIONS, PARALLELISM_FIRST, RESULT_SIZE
from sparkd.config.precedence import add_cluster_defaults, inherit_cluster_defaults
from sparkd.core.memory_limits import driver_with_memory_limit
from sparkd.core.sizes import PARALLELISM
from sparkd.core.values import DriverDescription, ProcessRef
from sparkd.processes.launching import launch
from sparkd.processes.launching.python_site import sparkd_pyspark


class JavaConf(dict):
    """A stand-in for the SparkConf in a driver's JVM."""

    contains = dict.__contains__
    set = dict.__setitem__


def client_session(properties):
    """Return the properties with which a PySpark session starts."""
    conf = JavaConf(properties)
    sparkd_pyspark.adapt_defaults(conf)
    return conf


def launch_plan(defaults, submitted, limits=True):
    description = add_cluster_defaults(DriverDescription("python", properties=submitted), defaults)
    if limits:
        description = dataclasses.replace(driver_with_memory_limit(description), memory_mb=description.memory_mb)
    return launch.build_driver_launch(ProcessRef("driver", "d", 1), description, launch.LaunchContext("h"), "job.py")


@pytest.mark.parametrize(
    ("submitted", "key", "value"),
    [
        ({}, PARALLELISM, None),
        ({}, INPUT_PARTITIONS, "20"),
        ({}, COALESCED_PARTITIONS, "20"),
        ({"spark.cores.max": "8"}, INPUT_PARTITIONS, "8"),
        ({"spark.cores.max": "1"}, COALESCED_PARTITIONS, "2"),
        ({"spark.cores.max": "8", INPUT_PARTITIONS: "20"}, INPUT_PARTITIONS, "20"),
        ({"spark.master": "local[3]"}, INPUT_PARTITIONS, None),
        ({PARALLELISM: "99"}, INPUT_PARTITIONS, "99"),
        ({PARALLELISM: "20", "spark.cores.max": "8"}, PARALLELISM, "20"),
        ({PARALLELISM_FIRST: "false"}, COALESCED_PARTITIONS, "1"),
        ({}, RESULT_SIZE, "2079m"),
        ({"spark.driver.memory": "2g"}, RESULT_SIZE, "1024m"),
        ({"spark.driver.memory": "1g"}, RESULT_SIZE, "1024m"),
        ({"spark.driver.memory": "20g"}, RESULT_SIZE, "10240m"),
        ({"spark.driver.cores": "4", "spark.master": "local[4]"}, RESULT_SIZE, "4159m"),
        ({"spark.driver.memory": "20g", RESULT_SIZE: "2079m"}, RESULT_SIZE, "2079m"),
        ({}, CACHED_TIMEOUT, "300s"),
        ({"spark.dynamicAllocation.minExecutors": "2"}, CACHED_TIMEOUT, "300s"),
    ],
)
def test_a_default_follows_the_submission(submitted, key, value):
    assert inherit_cluster_defaults(submitted, portable_defaults()).values.get(key) == value


def test_the_result_size_of_small_hosts_grows_with_the_heap():
    assert inherit_cluster_defaults({"spark.driver.memory": "3g"}, portable_defaults(2, 6)).values[RESULT_SIZE] == "1536m"


@pytest.mark.parametrize(
    "setting",
    [
        {"spark.dynamicAllocation.minExecutors": "0"},
        {"spark.decommission.enabled": "false"},
        {"spark.storage.decommission.enabled": "False"},
        {"spark.storage.decommission.rddBlocks.enabled": "false"},
        {"spark.executor.decommission.forceKillTimeout": "60s"},
    ],
)
def test_the_timeout_is_omitted_if_it_could_lose_blocks(setting):
    defaults = portable_defaults()
    assert CACHED_TIMEOUT not in portable_defaults(spark_defaults=setting)
    assert CACHED_TIMEOUT not in inherit_cluster_defaults(setting, defaults).values
    assert client_session(defaults | setting)[CACHED_TIMEOUT] == sparkd_pyspark.NO_TIMEOUT
    sent_by_spark_submit = defaults | setting
    assert CACHED_TIMEOUT not in inherit_cluster_defaults(sent_by_spark_submit, defaults).values
    variables = host_variables(client_spark_defaults=setting)
    bundle = bundle_settings.build_spark_properties(variables, "", False, inherited=defaults)
    assert CACHED_TIMEOUT not in bundle
    assert CACHED_TIMEOUT not in bundle_settings.describe_omitted_defaults(variables, bundle)
    assert client_session(inherit_cluster_defaults(setting | {CACHED_TIMEOUT: "300s"}, defaults).values)[CACHED_TIMEOUT] == "300s"


def test_a_bundle_shares_new_tables_as_the_hosts_do():
    variables = host_variables(spark_warehouse_dir="/mnt/warehouse", spark_share_tables=True)
    assert bundle_settings.build_spark_properties(variables, "", True)["spark.ha.sharedWarehouse"] == "/mnt/warehouse"


@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"spark.driver.memory": "20G"},
        {"spark.driver.memory": "600mb"},
        {"spark.driver.memory": "20g", RESULT_SIZE: "0"},
        {"spark.dynamicAllocation.minExecutors": "0", CACHED_TIMEOUT: "5min"},
    ],
)
def test_a_client_mode_session_gets_the_same_values_as_a_submission(settings):
    defaults = portable_defaults()
    for key in (CACHED_TIMEOUT, RESULT_SIZE):
        assert client_session(defaults | settings).get(key) == inherit_cluster_defaults(settings, defaults).values.get(key)


def test_the_timeout_needs_sparkd():
    assert CACHED_TIMEOUT not in portable_defaults(spark_daemons="apache")


def test_the_inventorys_values_win_even_if_they_equal_the_defaults():
    explicit = {CACHED_TIMEOUT: "300s", RESULT_SIZE: "2079m", INPUT_PARTITIONS: "20"}
    submitted = {"spark.dynamicAllocation.minExecutors": "0", "spark.driver.memory": "20g", "spark.cores.max": "4"}
    assert inherit_cluster_defaults(submitted, portable_defaults(spark_defaults=explicit)).values.items() >= explicit.items()
    assert INPUT_PARTITIONS not in portable_defaults(spark_defaults={PARALLELISM: 7})
    assert COALESCED_PARTITIONS not in portable_defaults(spark_defaults={PARALLELISM_FIRST: False})


@pytest.mark.parametrize(
    ("settings", "result_size"),
    [
        ({}, "1024m"),
        ({"spark_connect_memory": "16g"}, "8192m"),
        ({"spark_connect_properties": {RESULT_SIZE: "3g"}}, "3g"),
        ({"spark_defaults": {RESULT_SIZE: "3g"}}, "3g"),
    ],
)
def test_connect_gets_its_own_result_size_and_keeps_its_other_values(settings, result_size):
    variables = host_variables(spark_connect_cores=6, spark_connect_idle_timeout_s=300, **settings)
    properties = portable_defaults(**settings) | connect_settings.server_properties(variables)
    assert properties[RESULT_SIZE] == result_size
    assert [properties[key] for key in (PARALLELISM, INPUT_PARTITIONS, COALESCED_PARTITIONS, CACHED_TIMEOUT)] == ["6", "6", "6", "300s"]


@pytest.mark.parametrize(
    ("settings", "submitted", "limits", "master", "variable"),
    [
        ({}, {}, True, "local[2]", "2"),
        ({}, {"spark.master": "local[*,3]"}, True, "local[2,3]", "2"),
        ({}, {"spark.master": "local[12]"}, True, "local[12]", "2"),
        ({}, {"spark.driver.cores": "16"}, True, "local[16]", "16"),
        ({}, {"spark.driver.memory": "40g"}, True, "local[12]", "12"),
        ({}, {"spark.driver.cores": "64"}, True, "local[*]", None),
        ({"spark_auto_size": False}, {"spark.driver.cores": "3"}, True, "local[3]", "3"),
        ({}, {}, False, "local[*]", None),
    ],
)
def test_a_local_master_on_64_cores_follows_the_memory_limit(monkeypatch, settings, submitted, limits, master, variable):
    monkeypatch.setattr("os.sched_getaffinity", lambda _: range(64))
    plan = launch_plan(portable_defaults(64, 256, **settings), {"spark.master": "local[*]", **submitted}, limits)
    assert files.parse_properties(plan.files[launch.PROPERTIES_FILE])["spark.master"] == master
    assert plan.environment.get("SPARKD_LOCAL_CORES") == variable


def test_hosts_and_workers_use_the_same_python_site():
    assert launch.PYTHON_SITE.endswith(job_defaults.PYTHON_SITE.removeprefix("lib"))


def test_a_users_sitecustomize_is_importable_behind_two_bundles(tmp_path):
    bundle = shutil.copytree(launch.PYTHON_SITE, tmp_path / "bundle", ignore=shutil.ignore_patterns("__pycache__"))
    (tmp_path / "sitecustomize.py").write_text("OWNER = 'user'; print('runs')")
    environment = {"PYTHONPATH": f"{launch.PYTHON_SITE}:{bundle}:{bundle}:{tmp_path}"}
    program = "import sitecustomize, sys; print(sitecustomize.OWNER, str(sys.meta_path).count('sparkd_pyspark'))"
    done = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, text=True)
    assert (done.stdout, done.stderr) == ("runs\nuser 1\n", "")


def test_sitecustomize_has_no_annotations_or_f_strings_which_python_2_rejects():
    tree = ast.parse(Path(launch.PYTHON_SITE, "sitecustomize.py").read_text())
    assert not [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.AnnAssign | ast.JoinedStr)]


def test_the_sitecustomize_modules_of_a_project_and_a_host_still_run_once(tmp_path):
    (tmp_path / "project/.sparkd").mkdir(parents=True)
    (tmp_path / "project/.sparkd/paths.json").write_text('{"first": [], "last": []}')
    (tmp_path / "project/sitecustomize.py").symlink_to(job_site.__file__)
    (tmp_path / "sitecustomize.py").write_text("print('host')")
    environment = {"PYTHONPATH": f"{launch.PYTHON_SITE}:{tmp_path}/project:{tmp_path}"}
    program = "import os; print('SPARKD_PYTHON' in os.environ)"
    done = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, text=True, check=True)
    assert (done.stdout, done.stderr) == ("host\nTrue\n", "")
