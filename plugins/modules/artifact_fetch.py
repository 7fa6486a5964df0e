#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Download and verify a file into the controller's cache."""

from __future__ import annotations

from pathlib import Path

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import (
    ArtifactError,
    fetch_into_cache,
    read_valid_cache_record,
    strip_url_secrets,
    url_file_name,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.quiet_module import QuietModule

DOCUMENTATION = r"""
module: artifact_fetch
short_description: Download and verify a file into the controller's cache
description:
  - Downloads the file from the first URL that serves the expected content, unless the file is already cached.
  - Run it with C(delegate_to=localhost) and C(run_once=true). The role C(artifact) then installs the file on the hosts.
options:
  urls:
    description: URLs to try in order. The last is the upstream site. All must end with the same file name. A URL may contain a login.
    type: list
    elements: str
    required: true
  checksum:
    description: Expected checksum, V(sha256:...) or V(sha512:...). If empty, the checksum file named by I(checksum_suffix) is used.
    type: str
    default: ''
  checksum_suffix:
    description: Suffix that turns a URL into the URL of its checksum file, such as V(.sha512). Only the last URL is used for this.
    type: str
    default: ''
  cache_dir:
    description: Cache directory, which is created if necessary.
    type: path
    required: true
  timeout:
    description: Seconds without data after which a download fails.
    type: int
    default: 60
  bundle:
    description: Directory of an offline bundle to use instead of the network. If omitted, the variable C(cluster_bundle) is used.
    type: str
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Download Scala once, on the controller
  artifact_fetch:
    urls: [https://github.com/scala/scala/releases/download/v2.13.18/scala-2.13.18.tgz]
    checksum: "{{ scala_checksum }}"
    cache_dir: ~/.cache/spark-ha
  delegate_to: localhost
  run_once: true
"""

RETURN = r"""
name:
  description: File name.
  returned: success
  type: str
path:
  description: The file on the controller.
  returned: success
  type: str
sha256:
  description: SHA-256 of the file. Omitted in check mode if the file is not cached yet.
  returned: success
  type: str
"""


def main() -> None:
    """Run the module."""
    module = QuietModule(
        argument_spec={
            "urls": {"type": "list", "elements": "str", "required": True},
            "checksum": {"type": "str", "default": ""},
            "checksum_suffix": {"type": "str", "default": ""},
            "cache_dir": {"type": "path", "required": True},
            "bundle": {"type": "str"},
            "timeout": {"type": "int", "default": 60},
        },
        supports_check_mode=True,
    )
    params = dict(module.params)
    # Remove passwords from the URLs, because Ansible includes the module's parameters in the result.
    module.params["urls"] = [strip_url_secrets(url) for url in params["urls"]]
    try:
        if not params["urls"]:
            raise ArtifactError("No URL is given: the list of mirrors is empty.")
        cache = Path(params["cache_dir"])
        path = cache / url_file_name(params["urls"][0])
        if module.check_mode and not read_valid_cache_record(path):
            module.exit_json(changed=True, name=path.name, path=str(path), msg=f"would download {strip_url_secrets(params['urls'][0])}")
        changed, path, sha256 = fetch_into_cache(
            cache, params["urls"], params["checksum"], params["checksum_suffix"], params["timeout"], bundle=params["bundle"] or ""
        )
        module.exit_json(changed=changed, name=path.name, path=str(path), sha256=sha256)
    except (ArtifactError, OSError) as error:
        module.fail_json(msg=str(error))


if __name__ == "__main__":
    main()
