"""Select the entries of spark_defaults that masters and workers read at startup. No I/O."""

import json
import re
from collections.abc import Mapping
from typing import Any

from ....module_utils.install.settings.property_text import flatten_properties
from ....module_utils.install.settings.spark_secrets import secret_fingerprint
from ....module_utils.sparkd.config.keys import OURS, find_key

RESTART = (
    "A setting of spark_defaults that Apache's masters or workers read has changed. It takes effect after a restart, which kills their "
    "drivers and executors. To restart them, run ansible-playbook playbooks/restart.yml"
)


def _daemon_reads_property(daemons: str, role: str, name: str) -> bool:
    key = find_key(name)
    if key is None:
        return name.startswith(OURS)
    return role in key.roles and (key.state == "honoured" or (daemons == "apache" and not key.same))


def settings_digest_files(variables: Mapping[str, Any]) -> dict[str, str]:
    """Return, by path, a digest of the entries that each daemon reads. sparkd's units record the checksums of these files."""
    given, files = flatten_properties(variables["spark_defaults"]), {}
    for role in ("master", "worker"):
        names = [name for name in given if _daemon_reads_property(variables["spark_daemons"], role, name)]
        names += [reference for name in names for reference in re.findall(r"\$\{([^}]*)\}", given[name])]
        text = json.dumps({name: given.get(name) for name in sorted(names)})
        files[f"{variables['spark_conf_dir']}/.{role}-defaults"] = (
            f"{secret_fingerprint(text, variables['cluster_name']) if names else 'none'}\n"
        )
    return files
