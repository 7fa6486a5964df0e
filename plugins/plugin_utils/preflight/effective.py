"""Compute the user's properties that are in effect for each service of a host, from all variables that can set them. No I/O."""

import contextlib
import re
from collections.abc import Iterator, Mapping

from ...module_utils.install.settings import shell_assignments
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.sparkd.config.files import split_argument_file, split_launcher_options
from .model import Inventory
from .owned import Entry, environment_lines, variable_as_mapping

_DAEMON = ("spark_defaults", "spark_daemon_properties")
_OPTS = "SPARK_DAEMON_JAVA_OPTS"
_SHUFFLE = "shuffle services"
#: The services that also read settings from the environment variables SPARKD_*.
_SPARKD = ("masters", "workers")
#: Service -> its inventory group (None for all Spark hosts), and the sources of its properties. Later sources take precedence.
#: A source in upper case is an environment variable with Java options. A driver's Java options cannot override spark-defaults.conf.
SERVICES = {
    "masters": ("spark_masters", (*_DAEMON, _OPTS, "SPARK_MASTER_OPTS")),
    "workers": ("spark_workers", (*_DAEMON, _OPTS, "SPARK_WORKER_OPTS")),
    _SHUFFLE: ("spark_workers", (*_DAEMON, _OPTS, "SPARK_SHUFFLE_OPTS", "_JAVA_OPTIONS")),
    "the history server": ("spark_history", (*_DAEMON, "spark_history_properties", _OPTS, "SPARK_HISTORY_OPTS", "_JAVA_OPTIONS")),
    "Connect servers": ("spark_connect", ("spark_defaults", "spark_connect_properties")),
    "applications": (None, ("spark_defaults",)),
}
#: The environment variables with Java options that a driver's JVM reads.
_DRIVER_OPTS = ("SPARK_SUBMIT_OPTS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")
#: The properties with a driver's Java options.
_DRIVER_OPTION_KEYS = ("spark.driver.extraJavaOptions", "spark.driver.defaultJavaOptions")

#: Matches $NAME, ${NAME}, ${NAME:-text} and ${NAME:+text}.
_REFERENCE = re.compile(r"\$(\w+)|\$\{(\w+)(?::?([-+])((?:\$\{\w+\}|[^}])*))?\}")


def effective_service_settings(inventory: Inventory, host: str) -> Iterator[tuple[str, Entry]]:
    """Yield each service of a Spark host with each setting that the inventory sets for it and that no later source overrides."""
    environment = _effective_environment(inventory, host)
    for service, (group, sources) in SERVICES.items():
        if (group and host not in inventory.hosts_in_group(group)) or (
            service == _SHUFFLE and not inventory.host_variable(host, "spark_shuffle_service")
        ):
            continue
        found = {name: entry for name, entry in environment.items() if name.startswith("SPARKD_") and service in _SPARKD and entry.value}
        for source in sources:
            if variable := environment.get(source):
                where = f"{variable.source}, {source}"
                found |= {name: Entry(name, value, where) for name, value in _extract_java_properties(inventory, host, variable)}
            else:
                found |= {
                    name: Entry(name, value, source)
                    for name, value in flatten_properties(variable_as_mapping(inventory, host, source)).items()
                }
        yield from ((service, entry) for entry in found.values())


def effective_driver_settings(inventory: Inventory, host: str) -> Iterator[Entry]:
    """Yield each property that a host's applications or its Connect server may get, including the -D options of their JVMs."""
    properties = [entry for service, entry in effective_service_settings(inventory, host) if service in ("applications", "Connect servers")]
    yield from properties
    java_options = [entry for entry in properties if entry.name in _DRIVER_OPTION_KEYS]
    java_options += [entry for name, entry in _effective_environment(inventory, host).items() if name in _DRIVER_OPTS]
    for entry in java_options:
        for name, value in _extract_java_properties(inventory, host, entry):
            yield Entry(name, value, f"{entry.source}, {entry.name}")


def _effective_environment(inventory: Inventory, host: str) -> dict[str, Entry]:
    """Return the environment after spark-env.sh. No command is run, so every assignment counts, even in a branch of a condition."""
    values = flatten_properties(variable_as_mapping(inventory, host, "spark_environment"))
    sources = dict.fromkeys(values, "spark_environment")
    for name, appends, value in shell_assignments.find_all_assignments(environment_lines(inventory, host)):
        values[name] = (values.get(name, "") if appends else "") + _expand_shell_variables(value, values)
        sources[name] = "spark_environment_lines"
    return {name: Entry(name, value, sources[name]) for name, value in values.items()}


def _expand_shell_variables(text: str, values: Mapping[str, str]) -> str:
    """Replace the references to variables. A reference to an unknown variable stays, because the host may define that variable."""

    def expand_reference(match: re.Match[str]) -> str:
        name, operator = match[1] or match[2], match[3]
        if operator and bool(values.get(name)) == (operator == "+"):
            return _expand_shell_variables(match[4], values)
        return values.get(name, "" if operator else match[0])

    return _REFERENCE.sub(expand_reference, text)


def _extract_java_properties(inventory: Inventory, host: str, variable: Entry) -> Iterator[tuple[str, str]]:
    """Yield the -D options in an environment variable, and in the argument files of spark_conf_files that it names."""
    with contextlib.suppress(ValueError):  # The service reports an unclosed quote when it starts.
        for word in split_launcher_options(variable.value or ""):
            file = variable_as_mapping(inventory, host, "spark_conf_files").get(word.rpartition("/")[2]) if word.startswith("@") else None
            content = file.get("content") if isinstance(file, Mapping) else file
            for option in split_argument_file(str(content)) if content else [word]:
                if option.startswith("-D"):
                    name, _, value = option[2:].partition("=")
                    yield name, value
