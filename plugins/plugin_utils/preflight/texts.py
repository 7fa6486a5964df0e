"""Preflight rules for users' text that cannot be quoted for a unit or a sudoers file. No I/O."""

import re
from collections.abc import Iterator

from ...module_utils.install.settings.java_text import split_java_options
from .model import Inventory, Problem, format_value

_NOT_IN_ACCOUNT = re.compile(r"""[\x00-\x1f\x7f"'\\:/,]""")
#: These options take their value from the next word.
_WITH_ARGUMENT = re.compile(r"--[a-z-]+|-cp|-classpath|-p")


def check_unit_and_sudoers_values(inventory: Inventory) -> Iterator[Problem]:
    """Yield the problems with JVM options, account names and limits."""
    for value, hosts in inventory.group_hosts_by_value("zookeeper_java_opts", inventory.zookeeper_hosts()):
        if problem := java_options_problem(value):
            fix = 'separate the options with spaces, and quote each option that contains a space: "-Dname=a b".'
            yield Problem(hosts, "zookeeper_java_opts", "", problem, fix)
    for variable in ("spark_user", "spark_group", "zookeeper_user", "zookeeper_operator"):
        for value, hosts in inventory.group_hosts_by_value(
            variable, inventory.zookeeper_hosts() if "zookeeper" in variable else inventory.spark_hosts()
        ):
            if character := _NOT_IN_ACCOUNT.search(str(value or "")):
                problem = f"The name contains {character[0]!r}, which systemd or sudo does not accept."
                yield Problem(hosts, variable, format_value(variable, value), problem, "use the name of a single local account.")
    for value, hosts in inventory.group_hosts_by_value("spark_worker_open_files", inventory.hosts_in_group("spark_workers")):
        if isinstance(value, int) and value < 1024:
            yield Problem(hosts, "spark_worker_open_files", str(value), "Executors need more open files.", "set at least 1024.")


def java_options_problem(options: object) -> str:
    """Return why the JVM options are invalid, or an empty string. The message omits the options, which may contain a password."""
    try:
        words = split_java_options(options)
    except ValueError:
        return "The value has an unclosed quote or ends with a backslash."
    for number, (before, word) in enumerate(zip(["", *words], words, strict=False), 1):
        if not word.startswith(("-", "@")) and not _WITH_ARGUMENT.fullmatch(before):
            return f"Word {number} does not start with a hyphen, so Java would take it for the main class."
    return ""
