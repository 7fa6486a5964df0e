#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Verify an archive and unpack it into its own directory."""

from __future__ import annotations

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unpack import UnpackError, install_archive

DOCUMENTATION = r"""
module: artifact_unpack
short_description: Verify an archive and unpack it into its own directory
description:
  - Unpacks the first existing file of I(candidates) into I(dest), owned by root. The directory gets its final name only if the
    checksum matches, so a damaged archive is never installed.
  - A marker file in I(dest) records the checksum. If it already matches, the module does nothing.
  - If no candidate exists, the module changes nothing and returns C(needed=true). M(artifact_install) then
    transfers the archive and calls the module again.
options:
  dest:
    description: Directory for the archive's content. Existing content is replaced.
    type: path
    required: true
  sha256:
    description: Digest of the archive, 64 hex digits.
    type: str
    required: true
  candidates:
    description: Paths on this host at which the archive may be, in order of preference.
    type: list
    elements: path
    default: []
  strip_components:
    description: Leading directories to drop from names in the archive.
    type: int
    default: 0
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Unpack ZooKeeper's jars
  artifact_unpack:
    dest: /opt/zookeeper/3.9.5-spark
    sha256: "{{ spark_artifact.zookeeper.sha256 }}"
    candidates: [/var/cache/spark-ha/zookeeper-3.9.5-spark-4.3.0.tar]
"""

RETURN = r"""
needed:
  description: Whether the archive must still be transferred to this host.
  returned: success
  type: bool
source:
  description: The candidate that was unpacked.
  returned: when changed
  type: str
"""


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "dest": {"type": "path", "required": True},
            "sha256": {"type": "str", "required": True},
            "candidates": {"type": "list", "elements": "path", "default": []},
            "strip_components": {"type": "int", "default": 0},
        },
        supports_check_mode=True,
    )
    try:
        module.exit_json(**install_archive(module.params, module.check_mode))
    except (UnpackError, OSError) as error:
        module.fail_json(msg=f"{module.params['dest']} was not unpacked: {error}")


if __name__ == "__main__":
    main()
