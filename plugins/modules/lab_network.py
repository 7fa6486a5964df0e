#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Create or remove the network of a lab."""

from __future__ import annotations

import ipaddress
import json

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.lab_podman import (
    LABEL_LAB,
    LabError,
    Podman,
    find_overlapping_networks,
    find_stale_bridges,
)

DOCUMENTATION = r"""
module: lab_network
short_description: Create or remove the network of a lab
description:
  - Manages a podman bridge network with name resolution.
  - Removes unused networks that earlier labs left on the same subnet. Networks that do not belong to a lab are never removed.
author: spark-ha contributors (!UNKNOWN)
options:
  name:
    description: Name of the network.
    type: str
    required: true
  lab:
    description: Name of the lab that it belongs to.
    type: str
    required: true
  subnet:
    description: Subnet of the network.
    type: str
  state:
    description: V(absent) removes the network and the containers of the lab.
    type: str
    choices: [present, absent]
    default: present
"""

EXAMPLES = r"""
- name: Create the network
  lab_network: {name: spark-ha-lab, lab: lab, subnet: 192.168.88.0/24}
"""

RETURN = r"""
removed:
  description: Names of networks, containers and bridges that were removed.
  type: list
  elements: str
  returned: always
"""


def remove_lab_or_conflicting_networks(module: AnsibleModule, podman: Podman, wanted: bool) -> list[str]:
    """Remove leftover networks and bridges that conflict with this lab's subnet, and return their names.

    If `wanted` is false, remove this lab's containers and network instead. Check mode removes nothing.
    Raises LabError if a conflicting network is in use or does not belong to a lab.
    """
    p = module.params
    removed: list[str] = []
    networks = podman.list_networks()
    mine = next((n for n in networks if n["name"] == p["name"]), None)
    if not wanted:
        containers = podman("ps", "--all", "--filter", f"label={LABEL_LAB}={p['lab']}", "--format", "{{.Names}}").split()
        if containers and not module.check_mode:
            podman.remove_containers(*containers)
        removed += containers
    if mine and (not wanted or [s["subnet"] for s in mine.get("subnets") or []] != [p["subnet"]]):
        if not module.check_mode:
            podman("network", "rm", "--force", p["name"])
        removed.append(p["name"])
    if wanted:
        for network in find_overlapping_networks(networks, p["name"], p["subnet"]):
            label = (network.get("labels") or {}).get(LABEL_LAB)
            users = podman("ps", "--quiet", "--filter", f"network={network['name']}").split()
            if not label or users:
                raise LabError(
                    f"lab_subnet={p['subnet']}: podman's network {network['name']!r} overlaps this subnet"
                    + (f", with running hosts of the lab {label!r}" if label else "")
                    + ". Choose another lab_subnet (and ansible_host addresses in it), or remove that network: "
                    + f"podman network rm {network['name']}"
                )
            if not module.check_mode:
                podman("network", "rm", "--force", network["name"])
            removed.append(network["name"])
        code, out, _ = module.run_command(["ip", "-json", "address"])
        in_use = [str(n.get("network_interface", "")) for n in networks if n["name"] not in removed]
        for bridge in find_stale_bridges(json.loads(out) if code == 0 and out else [], p["subnet"], in_use):
            if not module.check_mode:
                module.run_command(["ip", "link", "delete", bridge])
            removed.append(bridge)
    return removed


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "name": {"type": "str", "required": True},
            "lab": {"type": "str", "required": True},
            "subnet": {"type": "str"},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
        },
        required_if=[("state", "present", ["subnet"])],
        supports_check_mode=True,
    )
    p = module.params
    wanted = p["state"] == "present"
    podman = Podman(lambda argv: module.run_command(argv))
    try:
        if wanted:
            try:
                ipaddress.ip_network(p["subnet"])
            except ValueError as error:
                raise LabError(f"lab_subnet={p['subnet']}: {error}. Use a subnet such as 192.168.88.0/24") from error
        removed = remove_lab_or_conflicting_networks(module, podman, wanted)
        changed = bool(removed)
        if wanted and not podman.try_command("network", "exists", p["name"]):
            changed = True
            if not module.check_mode:
                args = ["--label", f"{LABEL_LAB}={p['lab']}", "--subnet", p["subnet"], p["name"]]
                podman("network", "create", *args, what=f"creating a network on lab_subnet={p['subnet']}")
        module.exit_json(changed=changed, removed=removed)
    except LabError as error:
        module.fail_json(msg=str(error))


if __name__ == "__main__":
    main()
