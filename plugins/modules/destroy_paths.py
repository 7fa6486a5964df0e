#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Remove the files that the roles installed on a host, and preserve unrelated files."""

from __future__ import annotations

import glob
import shlex
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import mounts, untrusted_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.shared_directories import is_closed_to_root
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unpack import MARKER, mark_incomplete
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import leftovers
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.host import Host
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.takeover import LOCAL_BACKUPS
from ansible_collections.spark_ha.standalone.plugins.module_utils.system_directories import is_protected_from_removal

DOCUMENTATION = r"""
module: destroy_paths
short_description: Remove the files that the roles installed on a host, and preserve unrelated files
description:
  - The paths come from inventory variables, and an install root may be a shared directory such as C(/opt). Install roots are therefore
    never removed recursively, and system directories are skipped with a warning.
  - A mount point is emptied but not removed. A file system that is mounted below a path is kept, with a warning.
options:
  paths:
    description: Files, links and directories to remove recursively. Shell patterns are allowed.
    type: list
    elements: path
    default: []
  installed:
    description: Shell patterns of directories to remove only if they contain the marker file of an archive that the roles unpacked.
    type: list
    elements: path
    default: []
  emptied:
    description: Directories to remove last, and only if they are empty.
    type: list
    elements: path
    default: []
  keep:
    description: Paths that are never removed. A path that ends in / keeps a directory but not its contents.
    type: list
    elements: str
    default: []
  shared:
    description: The directories among O(paths) that may be on NFS. If root cannot enter such a directory, it is kept with a warning.
    type: list
    elements: path
    default: []
  stopped:
    description: Stopped systemd units. If one of them still has processes, the module fails and removes nothing.
    type: list
    elements: str
    default: []
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: Reports what would be removed.
    support: full
"""

EXAMPLES = r"""
- name: Remove Spark
  destroy_paths:
    paths: [/opt/spark/current]
    installed: ["/opt/spark/spark-[0-9]*"]
    emptied: [/opt/spark]
"""

RETURN = r"""
removed:
  description: What was removed, or would be.
  type: list
  elements: str
  returned: success
"""


def expand_path_patterns(patterns: list[str]) -> list[Path]:
    """Return the existing paths that match the patterns, in order and without duplicates."""
    found = [Path(name) for pattern in patterns for name in sorted(glob.glob(pattern, include_hidden=True))]  # noqa: PTH207 - the patterns are absolute
    # glob does not match a dangling link if the pattern has no wildcard.
    found += [Path(pattern) for pattern in patterns if Path(pattern).is_symlink()]
    return list(dict.fromkeys(found))


def removable_entries(directory: Path) -> list[Path]:
    """Return a directory's entries in order, except the file system's lost+found and the backups of a takeover."""
    return sorted(entry for entry in directory.iterdir() if entry.name not in ("lost+found", LOCAL_BACKUPS))


def is_mounted_directory(path: Path) -> bool:
    """Return whether a path is a directory on which a file system is mounted."""
    # In Python 3.11, is_mount is also true for a symlink to a directory on another file system.
    return not path.is_symlink() and path.is_dir() and (path.is_mount() or path.resolve() in mounts.mount_points())


def remove_or_empty_path(path: Path) -> bool:
    """Remove a path recursively, or empty it if it is a mount point. Return whether anything was removed. Raises OSError."""
    if not is_mounted_directory(path):
        untrusted_files.remove_path(path)
        return True
    inside = removable_entries(path)
    for entry in inside:
        remove_or_empty_path(entry)
    return bool(inside)


def is_safe_to_descend(path: Path) -> bool:
    """Return whether a path is a directory whose entries may be removed."""
    if not path.is_dir():
        return False
    # Follow a symlink only if root owns it and its target is not a system directory. Otherwise a user could redirect the deletion.
    return not path.is_symlink() or (path.lstat().st_uid == 0 and not is_protected_from_removal(path.resolve()))


def resolve_parent_symlinks(path: Path) -> Path:
    """Return a path without symlinks among its parent directories, as the mount table lists it."""
    return path.parent.resolve() / path.name


@dataclass(frozen=True)
class KeptPaths:
    """The paths that must remain. ``trees`` are kept with all their contents, whereas the contents of ``directories`` may be removed.

    A file system that is mounted below a removed path also remains, because it may hold a user's data.
    """

    trees: set[Path]
    directories: set[Path]
    mount_points: set[Path]

    @classmethod
    def from_keep_option(cls, keep: Collection[str], mount_points: set[Path]) -> KeptPaths:
        """Return the paths of the option keep, together with their parent directories."""
        return cls(
            trees={Path(path) for path in keep if not path.endswith("/")},
            directories={directory for path in map(Path, keep) for directory in (path, *path.parents)},
            mount_points=mount_points,
        )

    def contains_mount(self, path: Path) -> bool:
        """Return whether a file system is mounted below a path."""
        location = resolve_parent_symlinks(path)
        return any(location in mount_point.parents for mount_point in self.mount_points)

    def select_removable_paths(self, path: Path) -> Iterator[Path]:
        """Yield the files and directories at or below `path` that may be removed."""
        if not self.trees.isdisjoint((path, *path.parents)):
            return
        if path not in self.directories and not self.contains_mount(path):
            yield path
        elif is_safe_to_descend(path):
            for entry in removable_entries(path):
                if resolve_parent_symlinks(entry) not in self.mount_points:
                    yield from self.select_removable_paths(entry)


def remove_paths_recursively(targets: list[Path], check_mode: bool) -> list[Path]:
    """Remove paths recursively. Return the paths that changed, or would change in check mode."""
    removed = []
    for path in targets:
        if not (path.exists() or path.is_symlink()):
            continue  # The path was removed with its parent.
        if check_mode:
            if not is_mounted_directory(path) or removable_entries(path):
                removed.append(path)
        elif remove_or_empty_path(path):
            removed.append(path)
    return removed


def remove_if_empty(directory: Path, targets: list[Path], check_mode: bool) -> bool:
    """Remove an empty directory, and return whether it was removed. In check mode, the `targets` count as already removed."""
    if not directory.is_dir() or directory.is_symlink() or is_mounted_directory(directory) or is_protected_from_removal(directory):
        return False
    if check_mode:
        return all(entry in targets for entry in directory.iterdir())
    if any(directory.iterdir()):
        return False
    directory.rmdir()
    return True


def remove_installed_paths(
    paths: list[str], installed: list[str], emptied: list[str], check_mode: bool, keep: Collection[str] = ()
) -> tuple[list[str], list[str]]:
    """Return the paths that were removed, or would be in check mode, and the system directories that were skipped. Raises OSError."""
    kept = KeptPaths.from_keep_option(keep, mounts.mount_points())
    installations = [path for path in expand_path_patterns(installed) if (path / MARKER).is_file()]
    skipped = []
    targets: list[Path] = []
    for path in expand_path_patterns(paths) + installations:
        if is_protected_from_removal(path):
            skipped.append(str(path))
        else:
            targets += kept.select_removable_paths(path)
    for installation in installations:
        if installation in targets and not installation.is_symlink() and not check_mode:
            mark_incomplete(installation)
    removed = remove_paths_recursively(targets, check_mode)
    for directory in map(Path, emptied):
        if directory not in kept.directories and remove_if_empty(directory, targets, check_mode):
            removed.append(directory)
    return [str(path) for path in dict.fromkeys(removed)], skipped


def find_kept_mounts(paths: list[str]) -> list[Path]:
    """Return the mount points below the paths that `remove_installed_paths` does not empty.

    These mount points are not among the paths themselves.
    """
    targets = {resolve_parent_symlinks(path) for path in expand_path_patterns(paths) if not is_protected_from_removal(path)}
    return sorted(mount_point for mount_point in mounts.mount_points() - targets if targets.intersection(mount_point.parents))


def describe_closed_directory(path: Path) -> str:
    """Return the warning for a directory that root cannot enter."""
    # The owner could empty the directory. However, preflight ran as root, so it has recorded none of the unrelated files there.
    server = mounts.locate_on_file_server(path)
    return (
        f"{path} was not emptied, because root cannot enter it, as on NFS with root_squash. A new cluster would load the state in it. "
        f"Check that it holds no other files. {server.instruction}: find {shlex.quote(server.path)}/ -mindepth 1 -delete"
    )


def main() -> None:
    """Run the module."""
    paths = {"type": "list", "elements": "path", "default": []}
    keep = {"type": "list", "elements": "str", "default": []}
    spec = {"paths": paths, "installed": paths, "emptied": paths, "shared": paths, "keep": keep, "stopped": keep}
    module = AnsibleModule(argument_spec=spec, supports_check_mode=True)
    given = module.params
    if not module.check_mode and (why := leftovers.wait_for_processes_to_exit(Host(), given["stopped"])):
        module.fail_json(msg=why)
    closed = [path for path in given["shared"] if path in given["paths"] and is_closed_to_root(Path(path))]
    accessible = [path for path in given["paths"] if path not in closed]
    try:
        removed, skipped = remove_installed_paths(accessible, given["installed"], given["emptied"], module.check_mode, given["keep"])
    except OSError as error:
        module.fail_json(msg=f"{error.filename} could not be removed: {error.strerror}")
    for path in skipped:
        module.warn(f"{path} is a system directory and was not removed. Remove Spark's or ZooKeeper's files from it manually.")
    for path in closed:
        module.warn(describe_closed_directory(Path(path)))
    for mount_point in find_kept_mounts(accessible):
        module.warn(f"{mount_point} is a separate file system and was not emptied. If it holds the cluster's data, remove that manually.")
    module.exit_json(changed=bool(removed), removed=removed)


if __name__ == "__main__":
    main()
