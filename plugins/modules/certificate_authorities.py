#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Read the CAs that a host stores and trusts."""

from __future__ import annotations

from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = r"""
module: certificate_authorities
short_description: Read the CAs that a host stores and trusts
description:
  - The result contains private keys. Call the module with C(no_log=true).
options:
  ca_dir:
    description: The directory in which a master stores the generated CAs.
    type: path
    required: true
  access_dir:
    description: The directory with the CA certificates that the host's probes trust.
    type: path
    required: true
  units:
    description: The systemd units that use the CAs.
    type: list
    elements: str
    default: []
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: The module only reads.
    support: full
"""

EXAMPLES = r"""
- name: Read the CAs
  certificate_authorities:
    ca_dir: /etc/spark-ha/ca
    access_dir: /etc/spark-ha/access
  register: __authorities
  no_log: true
"""

RETURN = r"""
stored:
  description: The key and certificate of each stored CA as PEM text, under the keys C(web) and C(zookeeper).
  returned: success
  type: dict
trusted:
  description: The trusted CA certificates as PEM text, under the same keys.
  returned: success
  type: dict
running:
  description: Whether one of the units is active.
  returned: success
  type: bool
"""


def read_ca_files(directory: str, suffix: str) -> dict[str, str]:
    """Return the text of the existing files by kind of CA. Raises OSError."""
    paths = {kind: Path(directory, kind + suffix) for kind in ("web", "zookeeper")}
    return {kind: path.read_text(encoding="latin-1") for kind, path in paths.items() if path.exists()}


def main() -> None:
    """Run the module."""
    directory = {"type": "path", "required": True}
    module = AnsibleModule(
        argument_spec={"ca_dir": directory, "access_dir": directory, "units": {"type": "list", "elements": "str", "default": []}},
        supports_check_mode=True,
    )
    units, systemctl = module.params["units"], module.get_bin_path("systemctl")
    running = bool(units and systemctl) and module.run_command([systemctl, "is-active", "--quiet", *units])[0] == 0
    try:
        stored, trusted = read_ca_files(module.params["ca_dir"], ".pem"), read_ca_files(module.params["access_dir"], "-ca.pem")
    except OSError as error:
        module.fail_json(msg=f"{error.filename} cannot be read: {error.strerror}")
    module.exit_json(changed=False, stored=stored, trusted=trusted, running=running)


if __name__ == "__main__":
    main()
