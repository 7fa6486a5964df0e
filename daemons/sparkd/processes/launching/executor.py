"""Build an executor's command line and environment. Source: org.apache.spark.deploy.worker.ExecutorRunner (fetchAndRunExecutor).

The placeholder {{WORKER_URL}} is left in argv. The executor's parent process (shim.py) replaces it with the parent's own address.
An executor exits when it loses the connection to this URL. With the parent's address, the executor survives a worker restart.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from ...config import adaptive_defaults
from ...core.values import ApplicationDescription, ProcessRef
from ...rpc.spark.auth_settings import SECRET_VARIABLE
from ...rpc.spark.messages import Command
from ...shared import native_engine, writes_jar
from ..discovery import RESOURCES_FILE, format_resources_file
from . import java
from .launch import Launch, LaunchContext, LaunchError, add_tmp_dir_option, base_environment, require_native_engine, validate_exec_arguments
from .security import enables_authentication
from .staging import JOB_VARIABLE

#: Matches options that enable RPC TLS, which sparkd does not support.
UNSUPPORTED_OPTIONS = re.compile(r"-D(spark\.ssl\.rpc\.enabled)=\s*true\s*", re.IGNORECASE)
#: The classes of jvm/executor. Only an executor's own options may name them, because drivers and Apache's workers lack this jar.
JAR = str(Path(__file__).resolve().with_name("sparkd-executor.jar"))


def build_executor_launch(
    ref: ProcessRef,
    profile_id: int,
    cores: int,
    memory_mb: int,
    command: Command,
    place: LaunchContext,
    dirs: Sequence[str],
    resources: Mapping[str, Sequence[str]] | None = None,
) -> Launch:
    """Return the command line, environment and private files of an executor.

    `dirs` are the application's scratch directories. Raises LaunchError, OSError.
    """
    if not place.spark_home:
        raise LaunchError(f"executor {ref}: no Spark is installed on this worker (SPARK_HOME)")
    for option in command.java_opts:
        unsupported = UNSUPPORTED_OPTIONS.fullmatch(option)
        if unsupported:
            raise LaunchError(f"executor {ref}: the application sets {unsupported[1]}=true, which this cluster does not support")
    # The executor must use the same cipher as its running driver, so the application's options stay and only the secret is supplied.
    authenticated = enables_authentication(command.java_opts)
    if authenticated and not place.auth_secret:
        raise LaunchError(
            f"executor {ref}: the application sets spark.authenticate=true, but this worker has no secret; "
            "set spark.authenticate and spark.authenticate.secret on the worker"
        )
    url = f"{place.web_ui}/logPage/?appId={ref.owner}&executorId={ref.number}&logType="
    environment = base_environment(place, {})
    library = java.build_library_path(command.library_path_entries, command.environment, environment)
    if dirs:  # Hadoop's S3 client buffers its uploads there if the temporary directory is not on a scratch disk.
        environment.setdefault("LOCAL_DIRS", ",".join(dirs))
    environment |= command.environment
    environment |= {"SPARK_EXECUTOR_DIRS": ":".join(dirs), "SPARK_LAUNCH_WITH_SCALA": "0"}
    environment |= {"SPARK_LOG_URL_STDERR": f"{url}stderr", "SPARK_LOG_URL_STDOUT": f"{url}stdout"}
    if authenticated:
        environment[SECRET_VARIABLE] = place.auth_secret
    if library:
        environment[java.LIBRARY_PATH] = library
    if native_engine.EXECUTOR_VARIABLE in command.environment:
        require_native_engine(place)
        environment = native_engine.add_to_environment(environment, place.spark_home)
    values = {"EXECUTOR_ID": ref.number, "HOSTNAME": place.host, "CORES": cores, "APP_ID": ref.owner, "RESOURCE_PROFILE_ID": profile_id}
    placeholders = {f"{{{{{name}}}}}": str(value) for name, value in values.items()}
    options = (text.replace("{{APP_ID}}", ref.owner).replace("{{EXECUTOR_ID}}", str(ref.number)) for text in command.java_opts)
    more = ("--resourcesFile", f"{place.private}/{RESOURCES_FILE}") if resources else ()
    # LostHosts replaces the transfer service, so it must precede BlockMigration, which changes that service.
    plugins = ["sparkd.CheckpointCheck", "sparkd.FetchedFiles", "sparkd.LostHosts"]
    if JOB_VARIABLE in command.environment:
        plugins.append("sparkd.ProjectFiles")
    if adaptive_defaults.VARIABLE in command.environment:
        plugins.append("sparkd.BlockMigration")
    # An executor starts with its system properties, and the driver's properties override them.
    defaults = [f"-Dspark.plugins.defaultList={','.join(plugins)}"]
    defaults.append("-Dspark.metrics.conf.executor.source.sparkd.class=sparkd.InitialFiles")
    # The jar sets this property itself only when Hadoop opens a FileSystem, but a task may use a FileContext first.
    defaults.append("-Dsparkd.writes.local-fs=sparkd.writes.ExclusiveLocalFs")
    defaults += [] if place.check_local_writes else ["-Dspark.sparkd.checkLocalWrites=false"]
    filled = Command(
        command.main_class,
        (*(placeholders.get(text, text) for text in command.arguments), *more),
        class_path_entries=command.class_path_entries,
        java_opts=tuple(
            option
            for option in add_tmp_dir_option((*defaults, *options), place, command.environment)
            if not option.startswith("-Dspark.authenticate.secret")
        ),
    )
    try:
        trusted = base_environment(place, {}) if place.as_owner else None
        argv, files = java.build_command_line(
            filled, memory_mb, place.spark_home, environment, place.private, trusted, [writes_jar.PATH, JAR]
        )
    except java.JavaError as error:
        raise LaunchError(f"executor {ref}: {error}") from error
    validate_exec_arguments(argv, environment)
    if resources:
        files = {**files, RESOURCES_FILE: format_resources_file("spark.executor", resources)}
    return Launch(tuple(argv), environment, files, worker_url=True, authenticated=authenticated)


def web_ui_fields(application: ApplicationDescription) -> dict[str, str]:
    """Return the executor fields that the web UI may display."""
    whose = f" of {application.user}" if application.user else ""
    return {"name": application.name[:4000], "kind": "executor", "command": f"executor for {application.name}{whose}"[:4000]}
