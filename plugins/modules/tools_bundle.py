#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Pack the project's own tools for the hosts into one archive, once, on the controller."""

from __future__ import annotations

from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError, cache_lock, file_digest
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.tools_layout import BundleError, Wheel, pack_archive
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.wheels import fetch_pinned_wheel

DOCUMENTATION = r"""
module: tools_bundle
short_description: Pack the project's own tools for the hosts into one archive
description:
  - Writes a tar to the cache that contains I(package), the package C(probes) next to it, an entry point script, and the packages of one
    pure Python wheel.
  - The archive is reproducible, and later runs reuse it.
  - If the wheel is not cached, pip downloads it and verifies the pinned digest.
  - Run it with C(delegate_to=localhost) and C(run_once=true).
options:
  package:
    description: Directory of the package, for instance daemons/latchkeeper.
    type: path
    required: true
  wheel:
    description: File name of the wheel.
    type: str
    required: true
  wheel_sha256:
    description: SHA-256 of the wheel.
    type: str
    required: true
  cache_dir:
    description: Cache directory, which is created if necessary.
    type: path
    required: true
  bundle:
    description: Directory of an offline bundle to use instead of the network. If omitted, the variable C(cluster_bundle) is used.
    type: str
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Pack the latchkeeper
  delegate_to: localhost
  run_once: true
  tools_bundle:
    package: "{{ cluster_daemons_src }}/latchkeeper"
    wheel: kazoo-2.11.0-py2.py3-none-any.whl
    wheel_sha256: aa6be17159540dae4087661b8d4e24c7b58d4dc26170a2d5b8468b06712d84a9
    cache_dir: "{{ cluster_cache_dir }}"
"""

RETURN = r"""
name:
  description: File name of the archive, which includes the start of its digest.
  returned: success
  type: str
path:
  description: The archive.
  returned: success
  type: str
sha256:
  description: SHA-256 of the archive.
  returned: success
  type: str
"""


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "package": {"type": "path", "required": True},
            "wheel": {"type": "str", "required": True},
            "wheel_sha256": {"type": "str", "required": True},
            "cache_dir": {"type": "path", "required": True},
            "bundle": {"type": "str"},
        },
        supports_check_mode=True,  # Filling the controller's cache does not change any host.
    )
    cache = Path(module.params["cache_dir"])
    try:
        wheel = Wheel(module.params["wheel"], module.params["wheel_sha256"])
        file = fetch_pinned_wheel(wheel.file_name, wheel.sha256, cache, module.params["bundle"] or "")
        with cache_lock(cache, "spark-ha-tools"):
            bundle = pack_archive(Path(module.params["package"]), file)
            path = cache / bundle.name
            changed = not path.exists() or file_digest(path) != bundle.sha256
            if changed:
                part = path.with_name(f"{path.name}.part-0")
                part.write_bytes(bundle.content)
                part.replace(path)
    except (ArtifactError, BundleError, OSError) as error:
        module.fail_json(msg=str(error))
    module.exit_json(changed=changed, name=bundle.name, path=str(path), sha256=bundle.sha256)


if __name__ == "__main__":
    main()
