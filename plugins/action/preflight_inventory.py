"""Validate the inventory on the controller, before any host is contacted.

The validation runs in an action plugin because it needs the defaults of all roles, which no play has loaded yet. Facts are not
available at this point either.
The rules are in plugin_utils/preflight/rules.py.
"""

import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.module_utils import option_values
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import MANIFEST
from ansible_collections.spark_ha.standalone.plugins.plugin_utils import controller
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.inventory_reader import InventoryReader
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import model as preflight_model
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import requirements, tags
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules as preflight_rules
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.schema.results import InventoryResult

display = Display()


class ActionModule(DocumentedAction):
    """Validate the groups and the variables of all cluster hosts. Use it with ``run_once``."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Validate the inventory. Fail with a list of all problems, or return the requirements to check on each host."""
        reader = InventoryReader(self._loader, variables)
        inventory = reader.read_inventory(
            hosts_with_facts=set(variables["ansible_play_hosts"]) if args["facts"] else set(),
            other_groups=option_values.as_list(args["other_groups"]) or [],
            other_variables=option_values.as_list(args["other_variables"]) or [],
        )
        problems = [
            *controller.find_controller_problems(inventory),
            *reader.quoting_problems(),
            *preflight_rules.run_inventory_checks(inventory),
            *_missing_bundle_problems(inventory, self._loader.get_basedir()),
            *_files_directory_warnings(variables),
            *tags.skipped_tag_problems(
                inventory, variables["ansible_play_hosts"], variables["ansible_run_tags"], variables["ansible_skip_tags"]
            ),
        ]
        found = [preflight_model.mask_secrets(item, reader.secrets) for item in problems]
        for item in found:
            if item.warning:
                subject = f"{item.variable}: {item.value}" if item.value else item.variable
                display.warning(make_commands_runnable(f"{subject}. {item.problem} Fix: {item.fix}"))
        errors = [item for item in found if not item.warning]
        if errors:
            return {
                "failed": True,
                "msg": make_commands_runnable(preflight_model.format_problems(errors, inventory.host_names, "in the inventory")),
            }
        planned = requirements.build_cluster_requirements(inventory)
        needs_sizes = any(profile["auto_size"] for profile in planned["profiles"])
        result: InventoryResult = {**planned, "lines": inventory.lines, "needs_facts": reader.needs_facts, "needs_sizes": needs_sizes}
        return dict(result)


def _missing_bundle_problems(inventory: preflight_model.Inventory, playbook_dir: str) -> Iterator[preflight_model.Problem]:
    """Find values of cluster_bundle that are not a bundle's directory on the controller."""
    for value, hosts in inventory.group_hosts_by_value("cluster_bundle", inventory.cluster_hosts()):
        manifest = Path(os.path.expanduser(str(value)), MANIFEST)  # noqa: PTH111 - Path.expanduser fails for an unknown user
        # Actions resolve a relative path in the working directory, and modules resolve it in the playbook's directory.
        if value and not any(os.access(path, os.R_OK) for path in (manifest, playbook_dir / manifest)):
            problem = f"The controller has no bundle in this directory: {manifest} is missing or unreadable."
            fix = "set it to the directory that playbooks/bundle.yml wrote, or remove the variable to download the software."
            yield preflight_model.Problem(hosts, "cluster_bundle", str(value), problem, fix)


def _files_directory_warnings(variables: Mapping[str, Any]) -> Iterator[preflight_model.Problem]:
    """Find directories named files that Ansible parses as part of the inventory."""
    if not any(re.search(pattern, "files") for pattern in constants.INVENTORY_IGNORE_PATTERNS):
        for path in filter(os.path.isdir, (f"{source}/files" for source in variables.get("ansible_inventory_sources", ()))):
            problem = "Ansible parses every file in this directory as an inventory."
            yield preflight_model.Problem((), "inventory", path, problem, preflight_rules.MOVE_FILES, warning=True)
