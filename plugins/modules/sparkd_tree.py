#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Build the sparkd archive for each Python version and architecture on the controller."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import (
    ArtifactError,
    cache_lock,
    file_digest,
    read_valid_cache_record,
    write_cache_record,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.sparkd_tree import (
    Target,
    TreeError,
    find_entry_point,
    pack_archive,
    read_source_files,
    read_wheel_files,
    source_digest,
    verify_wheel_is_complete,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.wheels import (
    fetch_setuptools_wheel,
    fetch_target_wheels,
    run_pip,
    unpack_setuptools_for_build,
)

DOCUMENTATION = r"""
module: sparkd_tree
short_description: Build the sparkd archive for each Python version and architecture
description:
  - Downloads and verifies the pinned wheels for each target, builds the wheel of I(package) from a copy of its source, and packs
    them with an entry point script into one tar per target.
  - The archives are reproducible, and later runs reuse them.
  - Run it with C(delegate_to=localhost) and C(run_once=true).
options:
  package:
    description: Directory of the package, with its pyproject.toml and the file requirements.lock.
    type: path
    required: true
  targets:
    description: Python minor versions and architectures of the hosts, such as V(3.11-x86_64).
    type: list
    elements: str
    required: true
  python:
    description: The Python interpreter on the hosts, for the shebang line of the entry point script.
    type: path
    default: /usr/bin/python3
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
- name: Build the sparkd archives
  delegate_to: localhost
  run_once: true
  sparkd_tree:
    package: "{{ cluster_daemons_src }}/sparkd"
    targets: [3.11-x86_64, 3.13-x86_64]
    cache_dir: "{{ cluster_cache_dir }}"
"""

RETURN = r"""
trees:
  description: The C(name), C(path) and C(sha256) of each archive, by target.
  returned: success
  type: dict
"""

#: Increment this when the archive format changes, so that cached archives are rebuilt.
RECIPE = "1"


def build_sparkd_wheel(source: dict[str, bytes], cache: Path, bundle: str = "") -> Path:
    """Build the sparkd wheel, or reuse a cached wheel, and return its path. Raises ArtifactError, OSError.

    The build runs in a temporary copy of the source, so it leaves no files in the checkout.
    """
    house = cache / "wheels" / f"sparkd-{source_digest(source)[:16]}"
    house.mkdir(parents=True, exist_ok=True)
    built = sorted(house.glob("sparkd-*.whl"))
    if built and read_valid_cache_record(built[0]):
        return built[0]
    with tempfile.TemporaryDirectory(dir=house, prefix=".build-") as scratch:
        copy = Path(scratch, "sparkd")
        for name, content in source.items():
            path = copy / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
        dest = Path(scratch, "dist")
        options = ["--no-deps", "--no-index", "--no-build-isolation", f"--wheel-dir={dest}"]
        environment = unpack_setuptools_for_build(fetch_setuptools_wheel(cache, bundle), Path(scratch))
        # A fixed timestamp makes the wheel reproducible. This is the earliest time that the zip format supports.
        environment["SOURCE_DATE_EPOCH"] = "315532800"
        run_pip(
            "build sparkd", ["wheel", *options, str(copy)], "Check daemons/sparkd/pyproject.toml and the controller's pip.", environment
        )
        wheel = next(dest.glob("sparkd-*.whl"))
        final = house / wheel.name
        wheel.replace(final)
    write_cache_record(final, file_digest(final), {})
    return final


def build_sparkd_archives(
    package: Path, targets: list[Target], python: str, cache: Path, bundle: str = ""
) -> tuple[bool, dict[str, dict[str, str]]]:
    """Return whether an archive had to be built, and the archives by target. Raises TreeError, ArtifactError, OSError."""
    lock = (package / "requirements.lock").read_text(encoding="utf-8")
    source = read_source_files(package)
    recipe = source_digest({**source, "python": python.encode(), "recipe": RECIPE.encode()})
    changed = False
    trees = {}
    for target in targets:
        index = cache / f"sparkd-{target}-{recipe[:16]}.name"
        path = cache / index.read_text(encoding="utf-8").strip() if index.exists() else None
        if path is None or not (found := read_valid_cache_record(path)):
            changed = True
            wheel = build_sparkd_wheel(source, cache, bundle)
            own = read_wheel_files(wheel)
            verify_wheel_is_complete(source, own, "sparkd")
            files = [own, *(read_wheel_files(item) for item in fetch_target_wheels(target, lock, cache, bundle))]
            tree = pack_archive(target, wheel.name.split("-")[1], find_entry_point(own, "sparkd"), files, python)
            path = cache / tree.name
            # If the run is interrupted, the next call of cache_lock deletes this partial file.
            part = cache / f"sparkd.{os.getpid()}.part-0"
            part.write_bytes(tree.content)
            part.replace(path)
            write_cache_record(path, tree.sha256, {})
            index.write_text(f"{path.name}\n", encoding="utf-8")
            found = (tree.sha256, {})
        trees[str(target)] = {"name": path.name, "path": str(path), "sha256": found[0]}
    return changed, trees


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "package": {"type": "path", "required": True},
            "targets": {"type": "list", "elements": "str", "required": True},
            "python": {"type": "path", "default": "/usr/bin/python3"},
            "cache_dir": {"type": "path", "required": True},
            "bundle": {"type": "str"},
        },
        supports_check_mode=True,  # Filling the controller's cache does not change any host.
    )
    params = module.params
    cache = Path(params["cache_dir"])
    try:
        with cache_lock(cache, "sparkd"):
            targets = [Target.parse_target(text) for text in params["targets"]]
            changed, trees = build_sparkd_archives(Path(params["package"]), targets, params["python"], cache, params["bundle"] or "")
    except (ArtifactError, TreeError, OSError) as error:
        module.fail_json(msg=str(error))
    module.exit_json(changed=changed, trees=trees)


if __name__ == "__main__":
    main()
