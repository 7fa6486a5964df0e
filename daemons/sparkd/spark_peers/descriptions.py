"""Convert between Spark's DriverDescription, which spark-submit sends and JVM Workers receive, and sparkd's driver description.

Source: org.apache.spark.deploy.rest.StandaloneRestServer.buildDriverDescription, org.apache.spark.deploy.Client.
"""

from __future__ import annotations

from dataclasses import replace

from ..core import computed_executors, sizes
from ..core.memory_limits import OFF_HEAP, OVERHEAD, PYTHON, profile_with_memory_limit
from ..core.values import DriverDescription, Policy, ResourceProfile, to_java_exit_status
from ..processes.launching.launch import MODULE_OPTIONS, WRAPPER
from ..rpc.spark import messages as sm

__all__ = [
    "InvalidSubmission",
    "default_resource_profile",
    "from_spark_driver_description",
    "to_java_exit_status",
    "to_resource_profile",
    "to_spark_driver_description",
]

#: The first two arguments of Spark's DriverWrapper class. The worker replaces these placeholders when it starts the driver.
PLACEHOLDERS = ("{{WORKER_URL}}", "{{USER_JAR}}")
#: The default of Spark's ApplicationDescription.memoryPerExecutorMB.
DEFAULT_MEMORY_MB = 1024


class InvalidSubmission(Exception):
    """A submission is invalid. The message is shown to the user."""


def to_resource_profile(asked: sm.Profile, default: ResourceProfile | None = None, limited: bool = False) -> ResourceProfile:
    """Convert a Spark resource profile to sparkd's ResourceProfile (see Spark's ApplicationInfo.createResourceDescForResourceProfile).

    Unset cores and memory are inherited from the application's default profile. Custom resources are not inherited. If `limited` is true,
    the result has a memory limit.
    """
    default = default or ResourceProfile(memory_mb=DEFAULT_MEMORY_MB)
    cores = default.cores if asked.cores is None else asked.cores
    memory_mb = (default.heap_mb or default.memory_mb) if asked.memory is None else asked.memory
    result = ResourceProfile(asked.id, cores, memory_mb, {name: amount for name, amount in asked.resources.items() if amount})
    return profile_with_memory_limit(result, asked.other_memory, default) if limited and memory_mb > 0 else result


def default_resource_profile(application: sm.AppDescription, policy: Policy) -> ResourceProfile:
    """Return the size of an application's executors. Computed sizes are adapted to the settings that the program has changed."""
    result = to_resource_profile(application.default_profile, None, policy.memory_limits)
    computed = computed_executors.executor_from_properties(
        _executor_size_properties(application), policy.default_cores, policy.memory_limits
    )
    return replace(computed_executors.resize_resource_profile(result, computed), computed=computed) if computed else result


def _executor_size_properties(application: sm.AppDescription) -> dict[str, str]:
    """Return the Spark properties from which the driver has built its default profile. A registration does not contain the properties."""
    asked = application.default_profile
    properties: dict[str, object] = {
        sizes.EXECUTOR_CORES: asked.cores or 0,
        "spark.cores.max": application.max_cores or 0,
        "spark.executor.memory": asked.memory or 0,
        "spark.executor.memoryOverhead": asked.other_memory.get(OVERHEAD, 0),
        "spark.executor.pyspark.memory": asked.other_memory.get(PYTHON, 0),
        "spark.memory.offHeap.enabled": OFF_HEAP in asked.other_memory,
        "spark.memory.offHeap.size": f"{asked.other_memory.get(OFF_HEAP, 0)}m",
        sizes.TASK_CPUS: asked.task_amounts.get("cpus", 1),
    }
    for name, amount in asked.resources.items():
        properties[f"spark.executor.resource.{name}.amount"] = amount
        properties[f"spark.task.resource.{name}.amount"] = asked.task_amounts.get(name, 0)
    for name, value in application.command.environment.items():
        properties[f"spark.executorEnv.{name}"] = value
    return {key: str(value) for key, value in properties.items()}


def to_spark_driver_description(asked: DriverDescription) -> sm.DriverDesc:
    """Convert a driver description to Spark's form, and add the JVM options in MODULE_OPTIONS.

    Raises ValueError if the driver is not a JVM program.
    """
    if asked.kind != "jvm":
        raise ValueError(f"a driver of kind {asked.kind} needs a sparkd worker, because Apache Spark's Workers can only run jars")
    properties = tuple(f"-D{key}={value}" for key, value in asked.properties.items())
    command = sm.Command(
        WRAPPER,
        (*PLACEHOLDERS, asked.main_class, *asked.arguments),
        dict(asked.environment),
        asked.class_path,
        asked.library_path,
        (*MODULE_OPTIONS, *properties, *asked.java_options),
    )
    return sm.DriverDesc(asked.resource, asked.memory_mb, asked.cores, asked.supervise, command, dict(asked.resource_amounts))


def from_spark_driver_description(asked: sm.DriverDesc, line: str, stream: bytes) -> DriverDescription:
    """Convert a submission from spark-submit to sparkd's driver description. Raises InvalidSubmission."""
    command = asked.command
    if command.main_class != WRAPPER or tuple(command.arguments[:2]) != PLACEHOLDERS or len(command.arguments) < 3:
        raise InvalidSubmission(
            "Only submissions from spark-submit --deploy-mode cluster are accepted. "
            f"The command must be {WRAPPER} with the arguments {', '.join(PLACEHOLDERS)} and a main class."
        )
    texts = (asked.jar_url, *command.arguments, *command.java_opts, *command.environment, *command.environment.values())
    if any("\0" in text for text in texts):
        raise InvalidSubmission("The submission contains a NUL byte, which is not allowed in command arguments or environment variables.")
    properties, options = {}, []
    for option in command.java_opts:
        name, equals, value = option.removeprefix("-D").partition("=")
        if option.startswith("-Dspark.") and equals:
            properties[name] = value
        else:
            options.append(option)
    return DriverDescription(
        kind="jvm",
        name=properties.get("spark.app.name", ""),
        resource=asked.jar_url,
        main_class=command.arguments[2],
        arguments=tuple(command.arguments[3:]),
        environment=dict(command.environment),
        properties=properties,
        java_options=tuple(options),
        class_path=tuple(command.class_path_entries),
        library_path=tuple(command.library_path_entries),
        cores=asked.cores,
        memory_mb=asked.mem,
        supervise=asked.supervise,
        spark_line=line,
        payload=stream,
        resource_amounts={name: amount for name, amount in asked.resource_reqs.items() if amount},
    )
