"""The real scheduler with computed sizes. Each driver registers the application that Spark would build from its properties."""

import dataclasses

from sparkd.config.precedence import add_cluster_defaults
from sparkd.core import events, sizes
from sparkd.core.features import LIMITS, MASTER_FEATURES
from sparkd.core.memory_limits import parse_non_heap_amounts
from sparkd.core.values import ApplicationDescription, DriverDescription, Policy, Queue
from sparkd.rpc.spark.messages import Profile
from sparkd.spark_peers.descriptions import default_resource_profile
from support.daemons.core_harness import CoreHarness
from support.daemons.gateway_harness import described
from support.project import require_controller_python

CORES = "spark.executor.cores"
HEAP = "spark.executor.memory"
GPUS = "spark.executor.resource.gpu.amount"
TASK_GPUS = "spark.task.resource.gpu.amount"
STREAM = {"supervise": True, "exclusive": "orders", "replace": True}
SMALL_JOB = {CORES: "1", HEAP: "512m", "spark.driver.memory": "512m"}


class SizedCluster(CoreHarness):
    """Hosts are (cores, GiB, GPUs). All jobs use the queue `team`."""

    def __init__(self, hosts=((8, 32, 0),) * 3, maximum=100, limits=True, inventory=None, **policy):
        require_controller_python()
        from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.sizing import Capacity
        from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import auto_size

        super().__init__(Policy(memory_limits=limits, queues=(Queue("team", 1, maximum),), **policy))
        hardware = {f"w{number}": Capacity(cores, gib * 1024) for number, (cores, gib, _) in enumerate(hosts)}
        request = {"cores": 0, "memory_mb": 0, "services_mb": 1280, "limits": limits}
        self.computed = auto_size.compute_sizes(dict.fromkeys(hardware, request), hardware, inventory or {}, None)
        self.defaults = self.computed.properties
        for (name, offer), (_, _, gpus) in zip(self.computed.offers.items(), hosts, strict=True):
            resources = {"gpu": tuple(map(str, range(gpus)))} if gpus else {}
            self.add_worker(name, *offer, features=(LIMITS, *MASTER_FEATURES), resources=resources)

    def describe(self, properties=None, **options):
        return add_cluster_defaults(DriverDescription("python", properties=properties or {}, queue="team", **options), self.defaults)

    def check(self, properties=None):
        return self.cluster.check_submission(self.describe(properties), self.defaults)

    def replace(self, properties):
        self.handle(events.SubmitDriver(0, self.describe(properties, **STREAM)))
        return self.answers[-1]

    def run(self, seconds):
        for _ in range(3):
            self.sync()
            self.pass_time(seconds / 3)
        self.sync()

    def lose(self, *worker_ids):
        for worker_id in worker_ids:
            self.disconnect(self.workers[worker_id])
            self.workers[worker_id].lose_host()
        self.run(self.policy.worker_timeout_s + 1)

    def exhaust_memory(self, process, over_limit):
        """End a driver or an executor at its memory limit, or else with an OutOfMemoryError."""
        worker = self.workers[process.worker_id]
        worker.end(process.process_ref, -9 if over_limit else 52)
        worker.journal[-1] = dataclasses.replace(worker.journal[-1], over_limit=over_limit)
        self.sync()

    def start_job(self, properties=None, **options):
        """Submit a job, and return its application."""
        return self.application_of(self.submit(self.describe(properties, **options)))

    def application_of(self, driver_id):
        """Register and return a driver's application. Return None if the driver does not start."""
        self.run(6)
        driver = self.driver(driver_id)
        return self.register(driver.description.properties, driver_id) if driver.state == "RUNNING" else None

    def register(self, properties, driver_id=""):
        size = sizes.ProcessSize.from_properties(properties, "executor")
        max_cores = sizes.parse_count_property(properties, "spark.cores.max") or None
        tasks = {"cpus": float(properties.get(sizes.TASK_CPUS, 1)), "gpu": float(properties.get(TASK_GPUS, 0))}
        resources = {"gpu": int(properties[GPUS])} if GPUS in properties else {}
        asked = Profile(0, size.cores, size.heap_mb, resources, parse_non_heap_amounts(properties, "executor"), tasks)
        sent = described(profile=asked, max_cores=max_cores)
        environment = {key.rpartition(".")[2]: value for key, value in properties.items() if key.startswith("spark.executorEnv.")}
        sent = dataclasses.replace(sent, command=dataclasses.replace(sent.command, environment=environment))
        profile = default_resource_profile(sent, self.policy)
        app_id = self.register_app(ApplicationDescription("job", max_cores=max_cores, profile=profile, driver_id=driver_id, queue="team"))
        self.sync()
        return self.cluster.applications[app_id]


def cores_of(application):
    return [executor.cores for executor in application.executors.values()]
