#!/usr/bin/python
"""Create a user's ssh key unless it exists."""

from __future__ import annotations

import os
import pwd
import subprocess
from contextlib import suppress
from ipaddress import IPv6Address, ip_network
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import atomic_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.network_probe import read_own_addresses
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.user_files import read_user_file, switch_effective_user
from ansible_collections.spark_ha.standalone.plugins.module_utils.untrusted_files import read_text_or_empty, subprocess_user_arguments

DOCUMENTATION = r"""
module: ssh_user_key
short_description: Create a user's ssh key unless it exists
description:
  - Creates C(~/.ssh) and an ed25519 key without a passphrase, acting as the user. An existing key is never replaced.
  - In FIPS mode, which does not allow ed25519, the key is an ECDSA key. Once it exists, it is also used outside FIPS mode.
  - Hosts that share the home directory also share one key.
  - Always returns the public key, so each run needs only one call per host.
options:
  user:
    description: The user.
    type: str
    required: true
  comment:
    description: Comment of a new key.
    type: str
    default: ""
  fips:
    description: Whether another host of the cluster is in FIPS mode. The mode of this host is detected.
    type: bool
    default: false
  extra_sources:
    description: Addresses and networks to return in C(sources), in addition to this host's addresses.
    type: list
    elements: str
    default: []
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
"""

EXAMPLES = r"""
- name: Create the ssh key of the user spark
  ssh_user_key:
    user: spark
    comment: spark@spark82
"""

RETURN = r"""
public_key:
  description: The public key without its comment; empty in check mode when there is none yet.
  returned: success
  type: str
sources:
  description: The addresses from which other hosts accept the key.
  returned: if the user exists
  type: list
  elements: str
"""


def choose_key_type(directory: Path, comment: str, fips: bool, kernel_flag: Path = Path("/proc/sys/crypto/fips_enabled")) -> str:
    """Return the ssh key type: "ecdsa" if any cluster host is in FIPS mode, which forbids ed25519, and "ed25519" otherwise.

    Also return "ecdsa" if an earlier run created an ECDSA key. With --limit, this run may not include the hosts that are in FIPS mode.
    """
    is_fips = fips or (kernel_flag.exists() and kernel_flag.read_text().split() == ["1"])
    return "ecdsa" if is_fips or read_text_or_empty(directory / "id_ecdsa.pub").split()[2:] == [comment] else "ed25519"


def source_addresses(if_inet6: Path = Path("/proc/net/if_inet6")) -> list[str]:
    """Return the addresses from which this host may connect. Temporary and link-local IPv6 addresses are omitted, because they change."""
    lines = map(str.split, if_inet6.read_text().splitlines() if if_inet6.exists() else ())
    ipv6 = [str(IPv6Address(int(address, 16))) for address, _, _, scope, flags, *_ in lines if scope == "00" and not int(flags, 16) & 1]
    return ["127.0.0.1", "::1", *read_own_addresses(), *ipv6]


def create_key(account: pwd.struct_passwd, key: Path, kind: str, comment: str) -> None:
    """Create a key pair, unless another host that shares the home directory creates it first. Raises OSError, CalledProcessError."""
    new = key.with_name(f".{key.name}-{os.urandom(8).hex()}")
    _run_as_user(account, "mkdir", "-p", "-m", "0700", str(key.parent))
    _run_as_user(account, "ssh-keygen", "-q", "-t", kind, "-N", "", "-C", comment, "-f", str(new))
    with switch_effective_user(account):
        try:
            atomic_files.sync_file(new)
            atomic_files.sync_file(new.with_suffix(".pub"))
            with suppress(FileExistsError):
                key.hardlink_to(new)  # Unlike a rename, a link never replaces an existing key.
                new.with_suffix(".pub").replace(key.with_suffix(".pub"))
        finally:
            new.unlink()
            new.with_suffix(".pub").unlink(missing_ok=True)
        atomic_files.sync_directory(key.parent)


def _run_as_user(account: pwd.struct_passwd, *command: str) -> str:
    return str(subprocess.run(command, capture_output=True, text=True, check=True, cwd="/", **subprocess_user_arguments(account)).stdout)


def main() -> None:
    """Create the key if it is missing, and return the public key."""
    module = AnsibleModule(
        argument_spec={
            "user": {"type": "str", "required": True},
            "comment": {"type": "str", "default": ""},
            "fips": {"type": "bool", "default": False},
            "extra_sources": {"type": "list", "elements": "str", "default": []},
        },
        supports_check_mode=True,
    )
    name = module.params["user"]
    try:
        extra = [str(ip_network(source)) for source in module.params["extra_sources"]]
    except ValueError as error:
        module.fail_json(msg=f"ssh_trust_extra_sources: {error}. Use IP addresses, or networks such as 192.0.2.0/24.")
    try:
        account = pwd.getpwnam(name)
    except KeyError:
        if module.check_mode:
            module.exit_json(changed=True, public_key="")
        module.fail_json(msg=f"The user {name} (spark_user) does not exist. Run the playbook site without --tags to create it.")
    folder = Path(account.pw_dir, ".ssh")
    try:
        with switch_effective_user(account):
            kind = choose_key_type(folder, module.params["comment"], module.params["fips"])
            key = folder / f"id_{kind}"
            changed = not key.exists()
        if changed and not module.check_mode:
            create_key(account, key, kind, module.params["comment"])
            # Without the SELinux label ssh_home_t, sshd cannot read authorized_keys.
            if Path("/sys/fs/selinux/enforce").exists() and (restorecon := module.get_bin_path("restorecon")):
                module.run_command([restorecon, "-R", str(folder)])
        with switch_effective_user(account):
            # Another host may have created the key without having written the public key yet.
            private, public = read_user_file(key), "" if changed else read_user_file(key.with_suffix(".pub"))
        text = private and (public or _run_as_user(account, "ssh-keygen", "-y", "-P", "", "-f", str(key)))
    except subprocess.CalledProcessError as error:
        output = (error.stderr or error.stdout).strip()
        module.fail_json(msg=f"Could not create or read the ssh key of {name} (spark_user) in {folder}: {output}")
    except (OSError, UnicodeDecodeError) as error:
        fix = "Check its owner and mode." if module.get_bin_path("ssh-keygen") else "Install the OpenSSH client."
        module.fail_json(msg=f"Could not create or read the ssh key of {name} (spark_user) in {folder}: {error}. {fix}")
    module.exit_json(changed=changed, public_key=" ".join(text.split()[:2]), sources=[*source_addresses(), *extra])


if __name__ == "__main__":
    main()
