#!/usr/bin/python
"""Install the first ssh public key on a host that only accepts passwords."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import logging
import shlex
import socket
import traceback
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule, missing_required_lib

try:
    import paramiko

    PARAMIKO_ERROR = ""
except ImportError:
    PARAMIKO_ERROR = traceback.format_exc()

DOCUMENTATION = r"""
module: ssh_first_key
short_description: Install the first ssh key on a host that only accepts passwords
description:
  - Does what C(ssh-copy-id) does, without a prompt and without trusting an unknown host key blindly. Runs on the controller
    (C(delegate_to) localhost) with the library paramiko.
  - The host key is verified before the password is sent. The module fails unless I(fingerprint) identifies the key or
    I(host_key_policy) specifies which keys to trust.
  - A key that was accepted is written to I(known_hosts), so that OpenSSH checks the same key from then on.
options:
  host:
    description: Name or address to connect to.
    type: str
    required: true
  port:
    description: Port of sshd.
    type: int
    default: 22
  user:
    description: User to log in as and to install the key for.
    type: str
    required: true
  password:
    description: The user's password.
    type: str
    required: true
  public_key:
    description: The public key, one line as in C(id_ed25519.pub).
    type: str
    required: true
  private_key_file:
    description: The matching private key. If given, the module tries to log in with it before and after the installation.
    type: path
  fingerprint:
    description: Fingerprint of one of the host's keys as C(ssh-keygen -lf) prints it (C(SHA256:...)).
    type: str
    default: ""
  host_key_policy:
    description:
      - C(known_hosts) accepts only a key that is already in I(known_hosts).
      - C(accept_new) also accepts any key of a host that is not listed yet. A changed key is rejected.
    type: str
    choices: [known_hosts, accept_new]
  known_hosts:
    description: The file of known host keys.
    type: path
    default: ~/.ssh/known_hosts
  timeout:
    description: Seconds for each step of the connection.
    type: int
    default: 20
requirements: [paramiko]
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
"""

EXAMPLES = r"""
- name: Install the controller's key on the host
  ssh_first_key:
    host: 192.168.88.82
    user: admin
    password: "{{ vault_password }}"
    public_key: "{{ lookup('ansible.builtin.file', '~/.ssh/id_ed25519.pub') }}"
    fingerprint: SHA256:Fb2mJDxLUVUWBl5SO1DjxZoxDWHJsAu6GVz4fGhVpqA
  delegate_to: localhost
"""

RETURN = r"""
fingerprint:
  description: Fingerprint of the host key that was checked.
  returned: success
  type: str
reason:
  description: What was done, or why no change was needed.
  returned: success
  type: str
"""

#: Host key types in the order in which OpenSSH prefers them; the last entry selects RSA with SHA-2 signatures.
KEY_TYPES = (("ssh-ed25519",), ("ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521"), ("rsa-sha2-512", "rsa-sha2-256"))

#: Appends standard input to authorized_keys. The umask is set first, so that other users can never read the files.
APPEND = (
    "umask 077; cd && mkdir -p .ssh && chmod 700 .ssh && touch .ssh/authorized_keys && chmod 600 .ssh/authorized_keys && "
    '{ if [ -s .ssh/authorized_keys ] && [ -n "$(tail -c 1 .ssh/authorized_keys)" ]; then echo; fi; cat; } >> .ssh/authorized_keys'
)
READ = "cd && cat .ssh/authorized_keys 2>/dev/null; exit 0"


class Trouble(Exception):  # noqa: N818 - the message is shown to the user without a traceback
    """The key could not be installed. The message gives the cause and the fix."""


class Unreachable(Trouble):
    """No connection to the host could be made."""


@dataclass(frozen=True)
class Target:
    """The host, port and user of an ssh login."""

    host: str
    port: int
    user: str
    timeout: int

    @property
    def known_hosts_name(self) -> str:
        """The host's name in known_hosts."""
        return self.host if self.port == 22 else f"[{self.host}]:{self.port}"

    def __str__(self) -> str:
        """Return the host and the port as messages name them."""
        return f"{self.host} port {self.port}"


def key_fingerprint(key: paramiko.PKey) -> str:
    """Return a key's fingerprint as ssh-keygen prints it: SHA256 in base64 without padding."""
    return "SHA256:" + base64.b64encode(hashlib.sha256(key.asbytes()).digest()).decode().rstrip("=")


def parse_public_key(line: str) -> tuple[str, str]:
    """Return (type, base64) of a public key line. Raises Trouble if the line is not a public key."""
    fields = line.split()
    if len(fields) < 2 or not fields[0].startswith(("ssh-", "ecdsa-", "sk-")):
        raise Trouble("public_key is not a public key: one line like 'ssh-ed25519 AAAA... comment' is needed (the .pub file).")
    try:
        base64.b64decode(fields[1], validate=True)
    except ValueError as error:
        raise Trouble("public_key is damaged: its second field is not base64. Pass the content of the .pub file unchanged.") from error
    return fields[0], fields[1]


def open_tcp_connection(target: Target) -> socket.socket:
    """Return a TCP connection; raises Unreachable."""
    try:
        return socket.create_connection((target.host, target.port), timeout=target.timeout)
    except socket.gaierror as error:
        raise Unreachable(f"{target.host} does not resolve ({error.strerror}). Correct ansible_host, or set it to an address.") from error
    except OSError as error:
        raise Unreachable(
            f"{target} is unreachable: {error.strerror or error}. Check ansible_host and ansible_port, and that sshd is running."
        ) from error


@contextlib.contextmanager
def open_unverified_connection(target: Target, types: tuple[str, ...] | None = None) -> Iterator[paramiko.Transport | None]:
    """Yield an encrypted connection with an unverified host key, or None if the host has no key of these types."""
    link = paramiko.Transport(open_tcp_connection(target))
    try:
        link.banner_timeout = link.auth_timeout = target.timeout
        if types:
            link.get_security_options().key_types = types
        try:
            link.start_client(timeout=target.timeout)
        except paramiko.ssh_exception.IncompatiblePeer:
            yield None
            return
        except (paramiko.SSHException, EOFError, OSError) as error:
            raise Trouble(
                f"The ssh handshake with {target} failed: {error or 'connection closed'}. Check that sshd listens on ansible_port. "
                "After failed logins, OpenSSH 9.8 and later temporarily block an address (PerSourcePenalties); try again in a minute."
            ) from error
        if not link.is_active() or not link.initial_kex_done:
            raise Trouble(f"The ssh handshake with {target} timed out after {target.timeout} s. Check that sshd listens on ansible_port.")
        yield link
    finally:
        link.close()


def read_known_hosts_lines(path: str) -> list[str]:
    """Return the non-empty lines of known_hosts, or an empty list if the file is missing. Raises Trouble if it cannot be read."""
    try:
        return [line.strip() for line in Path(path).read_text(errors="replace").splitlines() if line.strip()]
    except FileNotFoundError:
        return []
    except OSError as error:
        raise Trouble(f"known_hosts file {path} cannot be read: {error}.") from error


def load_known_host_keys(path: str, target: Target) -> dict[str, paramiko.PKey]:
    """Return the target host's keys from known_hosts, by key type. Raises Trouble if the file cannot be read."""
    store = paramiko.HostKeys()
    for line in read_known_hosts_lines(path):
        if line.startswith(("#", "@")):
            continue
        try:
            entry = paramiko.hostkeys.HostKeyEntry.from_line(line)
        except (paramiko.hostkeys.InvalidHostKey, paramiko.SSHException):
            continue  # ssh also ignores invalid lines.
        if entry and entry.key:
            for name in entry.hostnames or ():
                store.add(name, entry.key.get_name(), entry.key)
    found = store.lookup(target.known_hosts_name)
    return dict(found) if found else {}


def load_revoked_host_keys(path: str) -> set[str]:
    """Return the keys, in base64, that known_hosts marks as revoked. Raises Trouble."""
    return {fields[3] for line in read_known_hosts_lines(path) if len(fields := line.split()) > 3 and fields[0] == "@revoked"}


def choose_trusted_host_key(
    target: Target, wanted: str, policy: str | None, known: dict[str, paramiko.PKey], path: str
) -> tuple[paramiko.PKey, bool]:
    """Return the host key to require, and whether it is new to known_hosts. Raises Trouble if no key can be trusted."""
    offered: list[paramiko.PKey] = []
    for types in KEY_TYPES:
        with open_unverified_connection(target, types) as link:
            if link is None:
                continue
            offered.append(link.get_remote_server_key())
        if offered and not wanted and not known:
            break
    if not offered:
        raise Trouble(f"{target} has no host key of a type that is still safe (ed25519, ecdsa, rsa with SHA-2).")
    shown = ", ".join(f"{key_fingerprint(key)} ({key.get_name()})" for key in offered)
    if any(key.get_base64() in load_revoked_host_keys(path) for key in offered):
        raise Trouble(f"{path} marks the host key of {target} as revoked ({shown}). Nothing was sent to it. Generate a new host key.")
    if wanted:
        for key in offered:
            if key_fingerprint(key) == wanted:
                if known.get(key.get_name(), key) != key:
                    raise Trouble(_host_key_changed_error(target, known, shown, path))
                return key, key.get_name() not in known
        raise Trouble(
            f"The host key of {target} is not the expected one: expected {wanted}, the host has {shown}. Nothing was sent to it. "
            "Either the fingerprint belongs to another host (compare with `ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` on the "
            "console), or the connection is being intercepted."
        )
    if known:
        for key in offered:
            if known.get(key.get_name()) == key:
                return key, False
        raise Trouble(_host_key_changed_error(target, known, shown, path))
    if policy == "known_hosts":
        raise Trouble(
            f"{target.known_hosts_name} is not in {path}, and host_key_policy is known_hosts. The host has {shown}: if that is right, set "
            f"ssh_trust_first_login_fingerprint: {key_fingerprint(offered[0])}, or add its key to {path}."
        )
    return offered[0], True


def _host_key_changed_error(target: Target, known: dict[str, paramiko.PKey], shown: str, path: str) -> str:
    expected = ", ".join(f"{key_fingerprint(key)} ({kind})" for kind, key in known.items())
    return (
        f"The host key of {target} has changed: {path} has {expected}, the host now has {shown}. Nothing was sent to it. "
        f"If the host was reinstalled, remove the old key with `ssh-keygen -f {shlex.quote(path)} -R "
        f"{shlex.quote(target.known_hosts_name)}`. Otherwise the connection may be intercepted."
    )


def log_in_with_password(link: paramiko.Transport, target: Target, password: str) -> None:
    """Log in with the password; raises Trouble."""
    try:
        link.auth_password(target.user, password, fallback=True)
    except paramiko.BadAuthenticationType as error:
        allowed = ", ".join(error.allowed_types)
        raise Trouble(
            f"{target} does not accept passwords for {target.user}, only {allowed}. Install the key in another way (console, cloud image), "
            "or temporarily enable PasswordAuthentication in sshd."
        ) from error
    except paramiko.AuthenticationException as error:
        raise Trouble(f"Wrong password for {target.user} at {target}. Correct ssh_trust_first_login_password or ansible_user.") from error
    except (paramiko.SSHException, EOFError, OSError) as error:
        raise Trouble(f"The connection to {target} failed during the login of {target.user}: {error or 'connection closed'}.") from error
    if not link.is_authenticated():
        raise Trouble(f"{target} requires a second authentication method for {target.user}.")


def can_log_in_with_key(link: paramiko.Transport, target: Target, private_key_file: str) -> bool:
    """Return whether a login with the private key succeeds. A key that needs a passphrase or an agent counts as a failure."""
    try:
        link.auth_publickey(target.user, paramiko.PKey.from_path(private_key_file))
    except (paramiko.SSHException, EOFError, OSError, ValueError, TypeError):
        return False
    return bool(link.is_authenticated())


def run_remote_script(link: paramiko.Transport, target: Target, command: str, stdin: str = "") -> str:
    """Run a POSIX shell script on the host and return its output. Raises Trouble if it fails."""
    output: str
    try:
        channel = link.open_session(timeout=target.timeout)
        channel.settimeout(target.timeout)
        channel.exec_command(f"exec sh -c {shlex.quote(command)}")
        if stdin:
            channel.sendall(stdin.encode())
        channel.shutdown_write()
        output = channel.makefile("rb").read().decode(errors="replace")
        errors = channel.makefile_stderr("rb").read().decode(errors="replace")
        status = channel.recv_exit_status()
    except (paramiko.SSHException, EOFError, OSError) as error:
        raise Trouble(f"The connection to {target} failed while accessing authorized_keys: {error or 'timed out'}.") from error
    if status:
        raise Trouble(f"~/.ssh/authorized_keys of {target.user} at {target} cannot be written: {errors.strip() or f'exit {status}'}.")
    return output


def append_to_known_hosts(path: str, target: Target, key: paramiko.PKey) -> None:
    """Append a host key to known_hosts, and create the file and its directory if necessary."""
    file = Path(path)
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    line = f"{target.known_hosts_name} {key.get_name()} {key.get_base64()}\n"
    before = file.read_bytes() if file.exists() else b""
    # Tasks for other hosts append to this file in parallel. One short write in append mode is atomic, so lines cannot be interleaved.
    with file.open("ab") as out:
        out.write((b"" if not before or before.endswith(b"\n") else b"\n") + line.encode())
    if not before:
        file.chmod(0o600)


def install_public_key(params: dict[str, Any], check_mode: bool) -> dict[str, Any]:
    """Install the key and return the module result (changed, reason and fingerprint). Raises Trouble."""
    target = Target(params["host"], params["port"], params["user"], params["timeout"])
    kind, blob = parse_public_key(params["public_key"])
    wanted, policy, path = params["fingerprint"].strip(), params["host_key_policy"], params["known_hosts"]
    if wanted and not wanted.startswith("SHA256:"):
        raise Trouble(f"fingerprint {wanted!r} is not of the form SHA256:...; use the second field of `ssh-keygen -lf KEY.pub`.")
    if not wanted and not policy:
        raise Trouble(
            f"The host key of {target} cannot be verified. Set ssh_trust_first_login_fingerprint: SHA256:... (the second field of "
            "`ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` on the host's console), or choose ssh_trust_first_login_host_key_policy: "
            "known_hosts (only keys that you have checked before) or accept_new (the first key that the host presents)."
        )
    known = load_known_host_keys(path, target)
    key, new = choose_trusted_host_key(target, wanted, policy, known, path)
    families = next((types for types in KEY_TYPES if key.get_name() in types), ("rsa-sha2-512", "rsa-sha2-256"))
    done = {"changed": False, "fingerprint": key_fingerprint(key)}
    private = params["private_key_file"]

    if private:
        with open_verified_connection(target, families, key) as link:
            if can_log_in_with_key(link, target, private):
                if new and not check_mode:
                    append_to_known_hosts(path, target, key)
                return {**done, "changed": new, "reason": "login with the key already works"}
    with open_verified_connection(target, families, key) as link:
        log_in_with_password(link, target, params["password"])
        present = any(
            blob in line.split() for line in run_remote_script(link, target, READ).splitlines() if not line.lstrip().startswith("#")
        )
        if not present and not check_mode:
            run_remote_script(link, target, APPEND, params["public_key"].strip() + "\n")
    if new and not check_mode:
        append_to_known_hosts(path, target, key)
    if private and not check_mode:
        with open_verified_connection(target, families, key) as link:
            if not can_log_in_with_key(link, target, private):
                raise Trouble(
                    f"The {kind} key is in ~/.ssh/authorized_keys of {target.user} at {target}, but a login with {private} was rejected. "
                    "Check that the public and private keys match, that the private key has no passphrase, and sshd's PubkeyAuthentication "
                    "and AuthorizedKeysFile."
                )
    return {**done, "changed": new or not present, "reason": "the key was already installed" if present else "the key was added"}


@contextlib.contextmanager
def open_verified_connection(target: Target, families: tuple[str, ...], key: paramiko.PKey) -> Iterator[paramiko.Transport]:
    """Yield a connection whose host key is ``key``. Raises Trouble if the host presents another key."""
    with open_unverified_connection(target, families) as link:
        if link is None or link.get_remote_server_key() != key:
            raise Trouble(
                f"{target} presented a different host key on reconnection. Nothing was sent. Check whether two hosts share this address."
            )
        yield link


def main() -> None:
    """Run as an Ansible module."""
    module = AnsibleModule(
        argument_spec={
            "host": {"type": "str", "required": True},
            "port": {"type": "int", "default": 22},
            "user": {"type": "str", "required": True},
            "password": {"type": "str", "required": True, "no_log": True},
            "public_key": {"type": "str", "required": True},
            "private_key_file": {"type": "path"},
            "fingerprint": {"type": "str", "default": ""},
            "host_key_policy": {"type": "str", "choices": ["known_hosts", "accept_new"]},
            "known_hosts": {"type": "path", "default": "~/.ssh/known_hosts"},
            "timeout": {"type": "int", "default": 20},
        },
        supports_check_mode=True,
    )
    # This module reports errors itself, so paramiko's log would only duplicate them.
    logging.getLogger("paramiko").setLevel(logging.CRITICAL)
    if PARAMIKO_ERROR:
        module.fail_json(msg=missing_required_lib("paramiko", reason="on the controller"), exception=PARAMIKO_ERROR)
    try:
        module.exit_json(**install_public_key(module.params, module.check_mode))
    except Trouble as error:
        module.fail_json(msg=str(error), connection_failed=isinstance(error, Unreachable))
    except OSError as error:
        module.fail_json(
            msg=f"known_hosts file {module.params['known_hosts']} cannot be written: {error.strerror or error}. "
            "Set ssh_trust_first_login_known_hosts to a writable file."
        )


if __name__ == "__main__":
    main()
