#!/usr/bin/python
# SPDX-License-Identifier: Apache-2.0
"""Create or start one lab host."""

from __future__ import annotations

import json
import shutil
import socket
import time
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.lab_podman import (
    LABEL_LAB,
    LABEL_SPEC,
    LabError,
    Podman,
    container_runtime_args,
    digest_build_inputs,
    parse_volume_sources,
    probe_apt_repository,
    require_systemd_sandbox,
    select_container_action,
    ulimit_args,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import launcher_probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.secret_keys import redact_urls

DOCUMENTATION = r"""
module: lab_host
short_description: Create one lab host, a container with systemd and sshd
description:
  - Creates the container. An existing container is started, unpaused, or recreated if it is dead or its definition has changed.
  - Waits until systemd has booted and sshd responds, and returns the ssh host key, which is read through podman and not over the network.
  - Fails if systemd cannot start a sandboxed unit, and warns if the host cannot reach its package repository.
author: spark-ha contributors (!UNKNOWN)
options:
  name:
    description: Name of the container and of the host.
    type: str
    required: true
  lab:
    description: Name of the lab that it belongs to.
    type: str
    required: true
  image:
    description: Image.
    type: str
    required: true
  network:
    description: Network.
    type: str
    required: true
  address:
    description: Static address on the network.
    type: str
    required: true
  aliases:
    description: Names that resolve to the host.
    type: list
    elements: str
    default: []
  volumes:
    description: Bind mounts as C(source:target[:options]). Each source is an absolute path and is created if necessary.
    type: list
    elements: str
    default: []
  memory:
    description: Memory limit in podman's syntax. Empty means no limit.
    type: str
    default: ""
  cpus:
    description: CPU limit. 0 means no limit.
    type: float
    default: 0
  user:
    description: User who may log in by key.
    type: str
    required: true
  authorized_key:
    description: Public key of that user.
    type: str
    required: true
  timeout:
    description: How long to wait for the boot, in seconds.
    type: int
    default: 60
"""

EXAMPLES = r"""
- name: Create the host
  lab_host:
    name: spark82
    lab: lab
    image: localhost/spark-ha-host:debian-12-0123456789ab
    network: spark-ha-lab
    address: 192.168.88.82
    user: admin
    authorized_key: "{{ lookup('ansible.builtin.file', '.lab/lab/id_ed25519.pub') }}"
"""

RETURN = r"""
host_key:
  description: The host's public ssh key, type and value.
  type: str
  returned: always
can_limit_jobs:
  description: Whether the host has the cgroup controllers that job limits need.
  type: bool
  returned: if the host is running
reason:
  description: The reason for the change, or empty if nothing changed.
  type: str
  returned: always
"""

# This script reads the key from standard input. It uses only the shell, because nothing else is set up on the host yet.
AUTHORIZE = """
set -e
umask 077
home=$(getent passwd "$1" | cut -d: -f6)
mkdir -p "$home/.ssh" /root/.ansible/tmp  # Ansible prints a warning when it has to create its directory.
key=$(cat)
if grep -qxF "$key" "$home/.ssh/authorized_keys" 2>/dev/null; then exit 0; fi
echo "$key" >> "$home/.ssh/authorized_keys"
chown -R "$1:" "$home/.ssh"
echo changed
"""
# Podman mounts the controllers of cgroup v1 read-only. Each mount is rooted at the container's own cgroup, so nothing outside is reachable.
# systemd expects its own cgroup's path below each mount. It uses cpu only together with cpuacct.
WRITABLE_CGROUPS = """
own=$(sed -n 's/.*:name=systemd://p' /proc/self/cgroup)
for name in memory cpu cpuacct; do mount -o remount,rw,bind /sys/fs/cgroup/$name && mkdir -p "/sys/fs/cgroup/$name$own"; done
exec "$0"
"""


def podman_run_arguments(module: AnsibleModule, podman: Podman) -> list[str]:
    """Return the arguments of `podman run`. With cgroup v1, systemd needs writable cgroups to apply limits and CPU weights."""
    p = module.params
    machine = json.loads(podman("info", "--format", "json"))["host"]
    version = str(machine["cgroupVersion"])
    has_runc = shutil.which("runc", path="/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin:/usr/bin:/bin") is not None
    args = [
        *container_runtime_args(version, has_runc),
        "--name", p["name"], "--hostname", p["name"], "--label", f"{LABEL_LAB}={p['lab']}",
        "--systemd=always", "--restart", "always",
        # NET_ADMIN and NET_RAW allow firewall rules and ping. SYS_ADMIN lets systemd sandbox units as on a real host.
        # Without SYS_ADMIN, systemd 257 cannot start a unit that has User= and a system call filter ("Failed to keep CAP_SYS_ADMIN").
        # Older systemd versions start the unit without its sandbox.
        "--cap-add", "NET_ADMIN,NET_RAW,SYS_ADMIN",
        *ulimit_args(),
        "--pids-limit", "16384",
        # By default podman bind-mounts /etc/hosts, which prevents replacing the file. --no-hosts keeps it a regular file.
        "--no-hosts", "--network", p["network"], "--ip", p["address"],
    ]  # fmt: skip
    # Podman's AppArmor profile denies the mounts of systemd's sandbox. Without AppArmor, the option would only recreate existing hosts.
    if machine["security"]["apparmorEnabled"]:
        args += ["--security-opt", "apparmor=unconfined"]
    for alias in p["aliases"]:
        args += ["--network-alias", alias]
    for volume in p["volumes"]:
        args += ["--volume", volume]
    if version == "v1":
        args += ["--entrypoint", json.dumps(["/bin/sh", "-c", WRITABLE_CGROUPS])]
    if p["memory"]:
        args += ["--memory", p["memory"]]
    if p["cpus"]:
        args += ["--cpus", f"{p['cpus']:g}"]
    return args


def is_ssh_responding(address: str, timeout_s: float = 2) -> bool:
    """Return whether an ssh server responds at the address."""
    try:
        with socket.create_connection((address, 22), timeout=timeout_s) as connection:
            return connection.recv(4) == b"SSH-"
    except OSError:
        return False


def wait_for_boot(module: AnsibleModule) -> None:
    """Wait until systemd has booted and sshd responds. Raises LabError after the timeout."""
    p = module.params
    deadline = time.monotonic() + p["timeout"]
    while True:
        started = time.monotonic()
        _, out, err = module.run_command(["podman", "exec", p["name"], "systemctl", "is-system-running"])
        state = (out or err).strip()
        # systemd reports "degraded" if it has booted but some unit has failed. The host is still usable then.
        if state in ("running", "degraded") and is_ssh_responding(p["address"], max(2, p["timeout"] / 10)):
            return
        if time.monotonic() > deadline:
            raise LabError(
                f"host {p['name']} did not boot within {p['timeout']} s: systemd reports {state!r}, ssh on {p['address']}:22 "
                f"{'responds' if is_ssh_responding(p['address']) else 'does not respond'}. "
                f"To investigate, run: podman logs {p['name']}; podman exec {p['name']} systemctl --failed"
            )
        time.sleep(max(0.3, 2 * (time.monotonic() - started)))  # On a slow machine, frequent probes would delay the boot.


def ensure_container_running(module: AnsibleModule, podman: Podman) -> tuple[bool, str]:
    """Create, start or recreate the container as needed. Return whether anything changed, and the reason."""
    p = module.params
    mounted = parse_volume_sources(p["name"], p["volumes"])
    args = podman_run_arguments(module, podman)
    spec = digest_build_inputs(args, p["image"])
    action, reason = select_container_action(podman.inspect_object("container", p["name"]), p["name"], p["lab"], spec)
    if action == "probe":
        # After the controller has lost power, podman may report a dead container as running.
        if podman.try_command("exec", p["name"], "true"):
            return False, ""
        action, reason = "recreate", "podman reported it as running, but it was dead"
    if module.check_mode:
        return True, reason
    if action in ("start", "unpause"):
        if podman.try_command(action, p["name"]):
            return True, reason
        action = "recreate"
    if action == "recreate":
        podman.remove_containers(p["name"])
    for source in mounted:
        if not source.exists():
            source.mkdir(parents=True, exist_ok=True)  # Podman rejects a mount whose source does not exist.
    podman("run", "--detach", *args, "--label", f"{LABEL_SPEC}={spec}", p["image"], "/sbin/init", what=f"starting host {p['name']}")
    return True, reason


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "name": {"type": "str", "required": True},
            "lab": {"type": "str", "required": True},
            "image": {"type": "str", "required": True},
            "network": {"type": "str", "required": True},
            "address": {"type": "str", "required": True},
            "aliases": {"type": "list", "elements": "str", "default": []},
            "volumes": {"type": "list", "elements": "str", "default": []},
            "memory": {"type": "str", "default": ""},
            "cpus": {"type": "float", "default": 0},
            "user": {"type": "str", "required": True},
            "authorized_key": {"type": "str", "required": True, "no_log": False},
            "timeout": {"type": "int", "default": 60},
        },
        supports_check_mode=True,
    )
    p = module.params
    podman = Podman(lambda argv: module.run_command(argv))
    try:
        changed, reason = ensure_container_running(module, podman)
        if module.check_mode and changed:
            module.exit_json(changed=True, reason=reason, host_key="")
        wait_for_boot(module)
        require_systemd_sandbox(podman, p["name"], p["user"])
        if warning := probe_apt_repository(module.run_command, p["name"], max(5, p["timeout"] // 10)):
            module.warn(redact_urls(warning))
        code, out, err = module.run_command(
            ["podman", "exec", "--interactive", p["name"], "sh", "-c", AUTHORIZE, "sh", p["user"]], data=p["authorized_key"]
        )
        if code:
            raise LabError(f"host {p['name']}: the ssh key of {p['user']} could not be written: {err.strip()}")
        if "changed" in out and not changed:
            changed, reason = True, f"{p['user']}'s key was missing"
        host_key = podman("exec", p["name"], "cat", "/etc/ssh/ssh_host_ed25519_key.pub").split()
        root = Path("/proc", podman("inspect", "--format", "{{.State.Pid}}", p["name"]).strip(), "root")
        can_limit_jobs = set(launcher_probe.NEEDED_CONTROLLERS) <= set(launcher_probe.available_cgroup_controllers(root))
        module.exit_json(changed=changed, reason=reason, host_key=" ".join(host_key[:2]), can_limit_jobs=can_limit_jobs)
    except LabError as error:
        module.fail_json(msg=str(error))


if __name__ == "__main__":
    main()
