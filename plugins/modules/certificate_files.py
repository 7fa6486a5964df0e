#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Read the public content of certificate files on a host, or write certificate files."""

from __future__ import annotations

import base64
import grp
import os
import re
import ssl
import stat
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils import atomic_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.files_plan import grant_group_access
from ansible_collections.spark_ha.standalone.plugins.module_utils.quiet_module import QuietModule

DOCUMENTATION = r"""
module: certificate_files
short_description: Read the public content of certificate files, or write certificate files
description:
  - The action C(host_certificates) uses this module. It never returns, logs or shows a private key.
options:
  read:
    description: The files whose certificates are returned.
    type: list
    elements: path
    default: []
  directories:
    description: The octal mode of each directory to create for root, by path.
    type: dict
    default: {}
  write:
    description: The files to write, in order. Root owns them.
    type: list
    elements: dict
    default: []
    suboptions:
      path:
        description: Absolute path.
        type: path
        required: true
      mode:
        description: Octal mode as a string.
        type: str
        required: true
      group:
        description: Group.
        type: str
        default: root
      readers:
        description: More groups that get the permissions of the group, through a POSIX ACL.
        type: list
        elements: str
        default: []
      content:
        description: Content in Base64. Without it, only the owner and the mode are corrected.
        type: str
      summary:
        description: The text that a diff shows instead of the content.
        type: str
        default: ""
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: Reports what would be written.
    support: full
"""

EXAMPLES = r"""
- name: Read a master's certificate
  certificate_files:
    read: [/etc/spark-ha/tls/master-web.pem]
"""

RETURN = r"""
files:
  description: For each file of O(read) that has content, its C(certificates) as PEM text and whether it has their key (C(has_key)).
  returned: success
  type: dict
rewritten:
  description: The files whose content changed, or would change in check mode.
  returned: success
  type: list
  elements: str
"""

CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----\n?")


def read_public_certificates(path: Path) -> dict[str, Any]:
    """Return a file's certificates, and whether the file contains the matching key."""
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(path, password="")
        has_key = True
    except ssl.SSLError:
        has_key = False
    return {"certificates": "".join(CERTIFICATE.findall(path.read_text(encoding="latin-1"))), "has_key": has_key}


def set_permissions(path: Path, group: str, mode: int, check: bool, readers: Sequence[str] = ()) -> bool:
    """Give a path to root and a group, and return whether its owner or mode differed. Raises OSError, KeyError."""
    try:
        gid, *more = (grp.getgrnam(name).gr_gid for name in (group, *readers))
    except KeyError:
        if check:
            return True  # An earlier task would have created the group.
        raise
    found = path.stat()
    differs = (found.st_uid, found.st_gid, stat.S_IMODE(found.st_mode)) != (0, gid, mode)
    if differs and not check:
        os.chown(path, 0, gid)
        path.chmod(mode)
    if more:
        with path.open("rb") as file:
            differs |= grant_group_access(file.fileno(), mode, more, check)
    return differs


def replace_file_atomically(path: Path, content: bytes, group: str, mode: int, readers: Sequence[str] = ()) -> None:
    """Replace a file atomically. Raises OSError, KeyError."""
    atomic_files.write(path, content, 0o600, durable=True, prepare=lambda new: set_permissions(new, group, mode, False, readers))


def write_directories_and_files(params: Mapping[str, Any], check: bool) -> tuple[list[dict[str, str]], list[str]]:
    """Create the directories and write the files. Return the diff and the rewritten files. Raises OSError, KeyError."""
    changes, rewritten = [], []
    os.umask(0o022)  # New parent directories must not inherit a stricter umask from the host.
    for name, mode in params["directories"].items():
        if not check:
            Path(name).mkdir(mode=0o700, parents=True, exist_ok=True)
        if not Path(name).is_dir() or set_permissions(Path(name), "root", int(mode, 8), check):
            changes.append((name, f"directory, root:root {mode}"))
    for entry in params["write"]:
        path, mode, permissions = Path(entry["path"]), int(entry["mode"], 8), f"root:{entry['group']} {entry['mode']}"
        content = None if entry["content"] is None else base64.b64decode(entry["content"])
        if content is not None and not (path.is_file() and path.read_bytes() == content):
            if not check:
                replace_file_atomically(path, content, entry["group"], mode, entry["readers"])
            rewritten.append(str(path))
            changes.append((str(path), f"{entry['summary']} ({permissions})"))
        elif set_permissions(path, entry["group"], mode, check, entry["readers"]):
            changes.append((str(path), permissions))
    return [{"before_header": path, "after_header": path, "before": "", "after": f"{text}\n"} for path, text in changes], rewritten


def main() -> None:
    """Run the module."""
    entry = {
        "path": {"type": "path", "required": True},
        "mode": {"type": "str", "required": True},
        "group": {"type": "str", "default": "root"},
        "readers": {"type": "list", "elements": "str", "default": []},
        "content": {"type": "str", "no_log": True},
        "summary": {"type": "str", "default": ""},
    }
    module = QuietModule(
        argument_spec={
            "read": {"type": "list", "elements": "path", "default": []},
            "directories": {"type": "dict", "default": {}},
            "write": {"type": "list", "elements": "dict", "default": [], "options": entry},
        },
        supports_check_mode=True,
    )
    try:
        files = {
            str(path): read_public_certificates(path) for path in map(Path, module.params["read"]) if path.is_file() and path.stat().st_size
        }
        diff, rewritten = write_directories_and_files(module.params, module.check_mode)
    except OSError as error:
        module.fail_json(msg=f"The certificate files cannot be read or written: {error}", invocation={})
    except KeyError as error:
        module.fail_json(msg=f"A key file's group is missing ({error.args[0]}). Run site.yml without --tags to create it.", invocation={})
    # By default Ansible copies the arguments into the result. An empty `invocation` prevents that.
    module.exit_json(changed=bool(diff), files=files, rewritten=rewritten, invocation={}, **({"diff": diff} if module._diff else {}))


if __name__ == "__main__":
    main()
