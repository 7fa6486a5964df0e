"""spark_auto_size: the computed sizes use the cluster, and a job that sets only some sizes still runs."""

import dataclasses
import itertools

import pytest
from support.daemons.core_harness import CoreHarness
from support.daemons.gateway_harness import described
from support.inventories import PLAIN, inventory

from ansible_collections.spark_ha.standalone.plugins.module_utils import service_definitions
from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import settings as connect_settings
from ansible_collections.spark_ha.standalone.plugins.modules.preflight_host import usable_cores
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.client import settings as bundle_settings
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.sizing import Capacity
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import auto_size, connect
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import defaults as preflight_defaults
from sparkd.config.precedence import add_cluster_defaults, inherit_cluster_defaults
from sparkd.core import sizes
from sparkd.core.memory_limits import parse_non_heap_amounts
from sparkd.core.sizes import ProcessSize
from sparkd.core.values import ApplicationDescription, DriverDescription, Policy, Queue
from sparkd.rpc.spark.messages import Profile
from sparkd.spark_peers.descriptions import default_resource_profile

DYNAMIC = {"spark.dynamicAllocation.enabled": "true"}
THREE_HOSTS = [(16, 64)] * 3


def compute(hosts, explicit=DYNAMIC, record=None, **settings):
    """Compute the sizes for hosts, given as (cores, GiB), that all run a master, ZooKeeper and the shuffle service."""
    hardware = {f"w{number}": Capacity(cores, gib * 1024) for number, (cores, gib) in enumerate(hosts)}
    request = {"cores": 0, "memory_mb": 0, "services_mb": 1280, "limits": True, **settings}
    return auto_size.compute_sizes(dict.fromkeys(hardware, request), hardware, explicit, record)


def start_driver(defaults, offers, submitted, limits=True, default_cores=None):
    """Return the real scheduler with one running driver."""
    harness = CoreHarness(Policy(memory_limits=limits, queues=(Queue("default", 100),), default_cores=default_cores))
    for name, offer in offers.items():
        harness.add_worker(name, *offer, features=("limits", "defaults"))
    driver_id = harness.submit(add_cluster_defaults(DriverDescription("python", properties=submitted or {}), defaults))
    harness.sync()
    assert harness.driver(driver_id).state == "RUNNING"
    return harness


def run_job(defaults, offers, submitted=None, builder=None, limits=True, default_cores=None):
    """Run a job with enough tasks on the real scheduler, and return its application."""
    harness = start_driver(defaults, offers, submitted, limits, default_cores)
    (driver_id,) = harness.cluster.drivers
    properties = {**harness.driver(driver_id).description.properties, **(builder or {})}
    size = ProcessSize.from_properties(properties, "executor")
    max_cores = sizes.parse_count_property(properties, "spark.cores.max") or None
    sent = described(
        profile=Profile(0, size.cores, size.heap_mb, other_memory=parse_non_heap_amounts(properties, "executor")), max_cores=max_cores
    )
    command = dataclasses.replace(sent.command, environment={sizes.VARIABLE: properties.get(sizes.PROPERTY, "")})
    profile = default_resource_profile(dataclasses.replace(sent, command=command), harness.cluster.policy)
    app_id = harness.register_app(ApplicationDescription("job", max_cores=max_cores, profile=profile, driver_id=driver_id))
    harness.sync()
    return harness.cluster.applications[app_id]


@pytest.mark.extra
@pytest.mark.parametrize("limits", [True, False])
@pytest.mark.parametrize("cores", [*range(8, 20), 24, 32, 48, 64, 128])
def test_a_default_job_uses_most_of_equal_hosts(cores, limits):
    for count, gib_per_core in itertools.product((3, 4, 7), (2, 3, 8)):
        computed = compute([(cores, cores * gib_per_core)] * count, limits=limits)
        offers = computed.offers.values()
        executors = run_job(computed.properties, computed.offers, limits=limits).executors.values()
        assert sum(one.cores for one in executors) >= 0.8 * cores * count
        assert sum(one.memory_mb for one in executors) >= 0.7 * sum(offer.memory_mb for offer in offers)
        assert max(one.cores for one in executors) <= 4


@pytest.mark.extra
@pytest.mark.parametrize("limits", [True, False])
@pytest.mark.parametrize("count", [1, 2, 3])
def test_a_job_runs_on_any_mix_of_hosts_and_after_the_loss_of_any_worker(count, limits):
    for hosts in itertools.combinations_with_replacement([(2, 4), (2, 6), (4, 32), (16, 16), (128, 1024)], count):
        computed = compute(hosts, limits=limits)
        assert all("The default executor has only" in warning for warning in computed.warnings)
        assert (
            inherit_cluster_defaults({}, computed.properties).values["spark.executor.memory"]
            == computed.properties["spark.executor.memory"]
        )
        assert 500 <= ProcessSize.from_properties(computed.properties, "executor").heap_mb < 32 * 1024
        for remaining in itertools.combinations(computed.offers.items(), max(1, count - 1)):
            assert run_job(computed.properties, dict(remaining), limits=limits).executors, hosts


@pytest.mark.parametrize("source", ["submitted", "builder"])
@pytest.mark.parametrize(
    ("settings", "cores", "heap_mb", "overhead_mb"),
    [
        ({}, 4, 9899, 4309),
        ({"spark.cores.max": "1"}, 1, 2474, 1076),
        ({"spark.executor.cores": "2"}, 2, 4949, 2154),
        ({"spark.executor.cores": "16"}, 16, 39596, 17236),
        ({"spark.executor.memory": "50g"}, 4, 51200, 5120),
        ({"spark.executor.memory": "512m", "spark.executor.cores": "1"}, 1, 512, 384),
        ({"spark.executor.memoryOverhead": "20g", "spark.executor.cores": "2"}, 2, 4949, 20480),
    ],
)
def test_the_other_sizes_follow_a_jobs_settings(source, settings, cores, heap_mb, overhead_mb):
    computed = compute(THREE_HOSTS)
    application = run_job(computed.properties, computed.offers, **{source: settings})
    assert application.description.profile.heap_mb == heap_mb
    assert {(one.cores, one.memory_mb) for one in application.executors.values()} == {(cores, heap_mb + overhead_mb + 256 * cores)}


@pytest.mark.parametrize("host", [(2, 4), (2, 6), (10, 20), (11, 22), (16, 16)])
def test_an_executor_with_any_number_of_a_hosts_cores_fits(host):
    computed = compute([host] * 3)
    for key, cores in itertools.product(("spark.executor.cores", "spark.task.cpus"), range(1, host[0] + 1)):
        executors = run_job(computed.properties, computed.offers, {key: str(cores)}).executors
        assert executors[0].cores >= cores


@pytest.mark.parametrize(
    ("hosts", "settings"),
    [
        ([(2, 4)] * 3, {"spark.executor.memoryOverhead": "512m"}),
        ([(2, 4)] * 3, {"spark.driver.memoryOverhead": "1g"}),
        ([(2, 6)] * 3, {"spark.executor.memoryOverhead": "3g"}),
        ([(8, 32)] * 3, {"spark.executor.cores": "8", "spark.executor.memoryOverhead": "10g"}),
        ([(8, 32)] * 3, {"spark.executor.cores": "8", "spark.executor.pyspark.memory": "8g"}),
        ([(8, 32)] * 3, {"spark.memory.offHeap.enabled": "true", "spark.memory.offHeap.size": "20g"}),
        ([(4, 16)], {"spark.executor.memoryOverhead": "4g"}),
        ([(4, 16)], {"spark.driver.memory": "3g"}),
        ([(4, 16)], {"spark.driver.cores": "2"}),
        ([(2, 6)], {"spark.driver.memory": "2g"}),
        ([(2, 6)], {"spark.executor.memory": "2g"}),
        ([(16, 16)], {"spark.executor.memory": "10g"}),
    ],
)
def test_computed_memory_shrinks_until_the_chosen_sizes_fit(hosts, settings):
    computed = compute(hosts)
    assert inherit_cluster_defaults(settings, computed.properties).values.items() >= settings.items()
    assert run_job(computed.properties, computed.offers, settings).executors


@pytest.mark.parametrize("driver_memory", ["3g", "4g", "6g"])
def test_without_limits_an_executor_fits_beside_a_larger_driver_on_the_only_worker(driver_memory):
    computed = compute([(4, 16)], limits=False)
    assert run_job(computed.properties, computed.offers, {"spark.driver.memory": driver_memory}, limits=False).executors


@pytest.mark.parametrize("limits", [True, False])
@pytest.mark.parametrize("narrow_host", [(4, 8), (4, 32), (8, 64)])
def test_a_process_with_many_cores_fits_the_only_host_that_has_them(narrow_host, limits):
    computed = compute([narrow_host, narrow_host, (16, 16)], limits=limits)
    harness = start_driver(computed.properties, computed.offers, {"spark.driver.cores": "12", "spark.master": "local[12]"}, limits)
    assert [driver.worker_id for driver in harness.cluster.drivers.values()] == ["w2"]
    assert run_job(computed.properties, computed.offers, {"spark.executor.cores": "15"}, limits=limits).executors


@pytest.mark.parametrize("cores", [4, 8, 12])
def test_a_local_master_gets_at_most_its_cores_share_of_the_memory(cores):
    computed = compute([(16, 16)])
    harness = start_driver(computed.properties, computed.offers, {"spark.driver.cores": str(cores), "spark.master": f"local[{cores}]"})
    (driver,) = harness.cluster.drivers.values()
    for_python_mb = 256 * cores
    assert driver.description.memory_mb - for_python_mb <= computed.offers["w0"].memory_mb * cores / 16


def test_sparks_variables_are_explicit_sizes():
    variables = {"spark_auto_size": True, "spark_environment": {"SPARK_EXECUTOR_MEMORY": "20g", "SPARK_EXECUTOR_CORES": 3}}
    variables["spark_defaults"] = {"spark.executor.cores": 2}
    explicit = auto_size.build_sizing_request(inventory({"spark_masters": ["a"], "spark_workers": ["a"]}, variables), "a")["properties"]
    properties = compute(THREE_HOSTS, explicit).properties
    assert (properties["spark.executor.memory"], properties["spark.executor.cores"]) == ("20480m", "2")


def test_mixed_hosts_use_their_cores_and_scale_a_large_executor():
    computed = compute([(16, 32), (16, 256)] * 3)
    assert run_job(computed.properties, computed.offers).cores_granted == 92
    computed = compute([(64, 256), (4, 8), (4, 8)])
    assert run_job(computed.properties, computed.offers, {"spark.executor.cores": "16"}).description.profile.heap_mb > 16 * 900


def test_only_computed_sizes_shrink_to_the_masters_core_limit():
    computed = compute(THREE_HOSTS)
    assert run_job(computed.properties, computed.offers, default_cores=3).cores_granted == 3
    del computed.properties[sizes.PROPERTY]
    assert run_job(computed.properties, computed.offers, default_cores=3).cores_granted == 0


def test_a_submitted_heap_wins_even_if_it_equals_the_computed_heap():
    computed = compute(THREE_HOSTS)
    application = run_job(computed.properties, computed.offers, {"spark.executor.memory": "9899m"}, {"spark.executor.cores": "1"})
    assert application.description.profile.heap_mb == 9899


@pytest.mark.parametrize(
    ("submitted", "key", "value"),
    [
        ({}, "spark.default.parallelism", "44"),
        ({"spark.cores.max": "8"}, "spark.default.parallelism", "8"),
        ({"spark.cores.max": "1"}, "spark.default.parallelism", "2"),
        ({"spark.master": "local[3]"}, "spark.default.parallelism", None),
        ({"spark.default.parallelism": "99", "spark.cores.max": "8"}, "spark.default.parallelism", "99"),
        ({"spark.driver.cores": "2"}, "spark.driver.memory", "4159m"),
        ({"spark.driver.cores": "2", "spark.master": "local[2]"}, "spark.driver.memory", "4159m"),
        ({"spark.driver.cores": "4", "spark.master": "local[4]"}, "spark.driver.memory", "8318m"),
        ({"spark.driver.memory": "40g"}, "spark.driver.memoryOverhead", "4096m"),
        ({"spark.driver.memory": "512m"}, "spark.driver.memoryOverhead", "384m"),
    ],
)
def test_the_parallelism_and_the_drivers_overhead_follow_the_submission(submitted, key, value):
    assert inherit_cluster_defaults(submitted, compute(THREE_HOSTS).properties).values.get(key) == value


def test_explicit_values_win():
    explicit = {"spark.executor.cores": "5", "spark.driver.memory": "3g"}
    computed = compute(THREE_HOSTS, explicit, cores=10, memory_mb=20480)
    assert set(computed.offers.values()) == {(10, 20480)}
    assert (computed.properties["spark.executor.cores"], computed.properties["spark.driver.memory"]) == ("5", "3072m")
    assert "spark.default.parallelism" not in computed.properties
    assert run_job(computed.properties | explicit, computed.offers).cores_granted == 25
    assert "do not fit" in compute(THREE_HOSTS, {"spark.executor.memory": "100g"}).warnings[0]


def test_a_partial_run_changes_no_default():
    deployed = compute([*THREE_HOSTS, (2, 6)])
    partial = compute([(2, 6)], record=deployed.record)
    assert (partial.properties, partial.record) == (deployed.properties, deployed.record)
    assert partial.offers == {"w0": (2, 4352)}
    assert compute([(2, 6)], record="").properties == {}
    with pytest.raises(ValueError, match="damaged"):
        compute([(2, 6)], record="[[2")


def test_each_service_of_a_host_keeps_its_memory():
    groups = {name: ["all-in-one"] for name in ("zookeeper", "spark_masters", "spark_history", "spark_connect")}
    variables = {"spark_daemons": "sparkd", "spark_auto_size": True, "spark_shuffle_service": True}
    variables["spark_defaults"] = {"spark.db.password": "x", **DYNAMIC}
    hosts = inventory(groups | {"spark_workers": ["all-in-one", "plain"]}, variables)
    assert auto_size.build_sizing_request(hosts, "all-in-one")["services_mb"] == 512 + 256 + 1408 + 2432 + 512
    assert auto_size.build_sizing_request(hosts, "plain") == {
        "cores": 0,
        "memory_mb": 0,
        "services_mb": 512,
        "limits": False,
        "properties": DYNAMIC,
    }
    assert "may exhaust" in compute([(2, 4)], services_mb=5120).warnings[0]


@pytest.mark.parametrize(
    ("files", "cores"),
    [
        ({"cpu.max": "max 100000"}, 64),
        ({"cpu.max": "250000 100000"}, 3),
        ({"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000"}, 64),
        ({"cpu/cpu.cfs_quota_us": "400000", "cpu/cpu.cfs_period_us": "100000"}, 4),
    ],
)
def test_a_cpu_quota_limits_the_cores(tmp_path, monkeypatch, files, cores):
    monkeypatch.setattr("os.sched_getaffinity", lambda _: range(64))
    (tmp_path / "cpu").mkdir()
    for name, text in files.items():
        (tmp_path / name).write_text(f"{text}\n")
    assert usable_cores(tmp_path) == cores


def test_the_job_of_the_molecule_scenario_gets_a_scaled_executor():
    computed = compute([(2, 24)] * 2, cores=4, memory_mb=6144)
    assert computed.properties["spark.executor.cores"] == "2"
    application = run_job(computed.properties, computed.offers, builder={"spark.executor.cores": "4", "spark.cores.max": "4"})
    assert [(one.cores, one.memory_mb) for one in application.executors.values()] == [(4, 6144)]


@pytest.mark.parametrize("gib", [8, 24])
def test_a_job_in_client_mode_uses_both_cores_of_a_single_worker(gib):
    computed = compute([(2, gib)])
    size = ProcessSize.from_properties(computed.properties, "executor")
    assert size.cores == 1
    assert 2 * (size.heap_mb + size.overhead_mb) <= computed.offers["w0"].memory_mb


def test_task_cpus_raise_the_computed_executor_of_connect_and_of_a_bundle():
    computed = compute([(2, 6)] * 3).properties
    assert computed["spark.executor.cores"] == "1"
    variables = {**PLAIN, "inventory_hostname": "a", "cluster_address": "a", "cluster_master_url": "spark://a:7077"}
    variables |= {"cluster_secure": False, "cluster_leaving_properties": {}, "spark_worker_timeout_s": 15}
    variables |= {"spark_auto_size": True, "__preflight_sizes": {"properties": computed}}
    variables |= {"spark_connect_properties": {"spark.task.cpus": 2}, "client_spark_defaults": {"spark.task.cpus": 2}}
    assert connect_settings.server_properties(variables | {"_spark_connect_jar": "/cleaner.jar"})["spark.executor.cores"] == "2"
    assert bundle_settings.build_spark_properties(variables, "", False, inherited=computed)["spark.executor.cores"] == "2"


def test_preflight_accepts_an_executor_that_the_leader_will_shrink():
    groups = {"spark_masters": ["a"], "spark_workers": ["a"], "spark_connect": ["a"]}
    variables = {"spark_connect_cores": 2, "spark_default_cores": 2, "spark_defaults": {"spark.executor.cores": 3}}
    for is_computed, expected in ((False, 2), (True, 0)):
        hosts = inventory(groups, variables | {"spark_auto_size": is_computed, "spark_warehouse_dir": "/mnt/warehouse"})
        assert len([*connect.check_inventory(hosts), *preflight_defaults.check_spark_defaults(hosts)]) == expected


def test_a_worker_reserves_the_memory_of_a_service_that_the_catalogue_gains(monkeypatch):
    hosts = inventory(everyone={"spark_daemons": "sparkd", "spark_auto_size": True, "spark_thrift_memory": "2g"})
    before = auto_size._services_memory_mb(hosts, "spark84")
    thrift = dataclasses.replace(service_definitions.SERVICES["history"], name="thrift", group="spark_workers", heap="spark_thrift_memory")
    monkeypatch.setitem(service_definitions.SERVICES, "thrift", thrift)
    assert auto_size._services_memory_mb(hosts, "spark84") - before == 2048 + auto_size.JVM_OVERHEAD_MB
