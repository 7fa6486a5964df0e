"""Build the shell commands that give each run of a Connect server its own scratch and temporary directories. No I/O.

The names are random, because other accounts can write to the parent directories. Without a usable directory, Spark's defaults apply.
"""

import re
import shlex
from collections.abc import Mapping
from typing import Any, NamedTuple

from ...module_utils.install import unit_paths

JAVA_OPTIONS = "spark.driver.defaultJavaOptions"


class Scripts(NamedTuple):
    """`create` runs in the shell that starts the server. `remove` deletes the directories of all earlier runs."""

    create: str
    remove: str


def build_scratch_dir_scripts(host: str, unit_variables: Mapping[str, Any], properties: Mapping[str, Any], properties_file: str) -> Scripts:
    """Return a server's scripts. `properties` come from the inventory, and `properties_file` is written again before each start."""
    # Several hosts can share a scratch directory.
    name = "connect-" + re.sub(r"[^A-Za-z0-9.-]", "_", host)
    scratch = [shlex.quote(f"{root}/{name}.") for root in unit_paths.scratch_directories(unit_variables)]
    temporary = shlex.quote(f"{unit_variables['spark_tmp_dir'] or '/tmp'}/{name}.")  # noqa: S108 mktemp completes the name.
    # A disk can be missing. With separate users, the account cannot write to any of them, and Spark uses the temporary directory.
    add_to_variable = 'export SPARK_LOCAL_DIRS="${SPARK_LOCAL_DIRS:+$SPARK_LOCAL_DIRS,}$dir"'
    create = [f"dir=$(mktemp -qd {prefix}XXXXXX) && {add_to_variable};" for prefix in scratch]
    if JAVA_OPTIONS not in properties:
        set_property = f'echo "{JAVA_OPTIONS} -Djava.io.tmpdir=$dir" >> {shlex.quote(properties_file)}'
        # The server inherits the lock, which prevents systemd-tmpfiles from deleting the directory because of its age.
        create.append(f'dir=$(mktemp -qd {temporary}XXXXXX) && {set_property} && exec 9< "$dir" && flock -s 9;')
    patterns = " ".join(f"{prefix}??????" for prefix in (*scratch, temporary))
    return Scripts(" ".join(create), f"rm -rf --one-file-system {patterns}")
