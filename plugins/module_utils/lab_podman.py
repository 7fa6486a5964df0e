"""Podman calls and decision logic that the lab modules share. The decisions do no I/O, so that they can be unit tested."""

from __future__ import annotations

import hashlib
import ipaddress
import json
import re
import resource
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any

LABEL_LAB = "spark-ha.lab"
LABEL_SPEC = "spark-ha.spec"
LABEL_IMAGE = "spark-ha.image"

# This script downloads the index of the host's first apt repository. If that fails, it prints the URL.
REPOSITORY_PROBE = """
url=$(apt-get --print-uris update | sed -n "1s/^'\\([^']*\\)'.*/\\1/p")
[ -n "$url" ] || exit 0
directory=$(mktemp -d)
timeout "$1" /usr/lib/apt/apt-helper -o Acquire::Retries=0 download-file "$url" "$directory/index" >&2 || echo "$url"
rm -rf "$directory"
"""

Runner = Callable[[list[str]], tuple[int, str, str]]
"""Runs a command, returns its code, output and error output."""


class LabError(Exception):
    """The lab cannot be created. The message gives the cause and the fix."""


def digest_build_inputs(*parts: object) -> str:
    """Return a digest of the build inputs as 12 hex digits."""
    return hashlib.sha256(json.dumps(parts, sort_keys=True, default=str).encode()).hexdigest()[:12]


def directory_digest(directory: Path) -> str:
    """Return a digest over names, modes and contents of all files under a directory."""
    digest = hashlib.sha256()
    for path in sorted(p for p in directory.rglob("*") if p.is_file()):
        digest.update(f"{path.relative_to(directory)} {path.stat().st_mode & 0o111:o}\n".encode())
        digest.update(path.read_bytes())
    return digest.hexdigest()


def format_ulimit(name: str, hard: int, wanted: int, infinity: int = -1) -> str:
    """Return a podman --ulimit value capped at the caller's hard limit, because a higher value needs CAP_SYS_RESOURCE."""
    value = wanted if hard == infinity else min(hard, wanted)
    return f"{name}={value}:{value}"


def ulimit_args() -> list[str]:
    """Return the limits for `podman run` and `podman build`, whose defaults can exceed the caller's hard limits."""
    files = format_ulimit("nofile", resource.getrlimit(resource.RLIMIT_NOFILE)[1], 524288, resource.RLIM_INFINITY)
    # Cap nproc at 32768. Without CAP_SYS_RESOURCE, a higher value is rejected even if the hard limit would allow it.
    processes = format_ulimit("nproc", resource.getrlimit(resource.RLIMIT_NPROC)[1], 32768, resource.RLIM_INFINITY)
    return ["--ulimit", files, "--ulimit", processes]


def container_runtime_args(cgroup_version: str, have_runc: bool) -> list[str]:
    """Return the podman options that select the container runtime: runc on cgroup v1, where crun fails, and otherwise the default."""
    return ["--runtime", "runc"] if cgroup_version == "v1" and have_runc else []


def parse_volume_sources(host: str, volumes: Iterable[str]) -> list[Path]:
    """Return the local directories that a lab host mounts.

    :raises LabError: a volume is not source:target[:options] with absolute paths. Podman would treat a relative source as a volume name.
    """
    found = []
    for volume in volumes:
        source, _, rest = volume.partition(":")
        target = rest.partition(":")[0]
        if not (source.startswith("/") and target.startswith("/")):
            raise LabError(
                f"inventory host {host}: the mount {volume!r} (from lab_volumes or the download cache) is invalid. "
                "Use /source/on/this/machine:/target/on/the/host, and append :ro for a read-only mount"
            )
        found.append(Path(source))
    return found


def find_overlapping_networks(networks: Iterable[Mapping[str, Any]], name: str, subnet: str) -> list[Mapping[str, Any]]:
    """Return podman's other networks whose subnet overlaps the wanted one.

    :param networks: the output of `podman network inspect`.
    """
    wanted = ipaddress.ip_network(subnet)
    return [
        network
        for network in networks
        if network["name"] != name
        and any(
            found.version == wanted.version and found.overlaps(wanted)
            for found in (ipaddress.ip_network(s["subnet"]) for s in network.get("subnets") or [])
        )
    ]


def find_stale_bridges(interfaces: Iterable[Mapping[str, Any]], subnet: str, in_use: Iterable[str]) -> list[str]:
    """Return the podman bridges that have an address in the subnet but belong to no podman network.

    :param interfaces: the output of `ip -json address`.
    :param in_use: interface names of podman's networks.
    """
    wanted = ipaddress.ip_network(subnet)
    used = set(in_use)
    return [
        str(interface["ifname"])
        for interface in interfaces
        if re.fullmatch(r"podman\d+", str(interface["ifname"]))
        and interface["ifname"] not in used
        and any(ipaddress.ip_address(a["local"]) in wanted for a in interface.get("addr_info", []) if "local" in a)
    ]


def select_container_action(container: Mapping[str, Any] | None, name: str, lab: str, spec: str) -> tuple[str, str]:
    """Return the action for a lab host (create, recreate, start, unpause or probe) and the reason.

    :param container: the output of `podman container inspect`, or None if the container does not exist.
    :raises LabError: the container does not belong to this lab.
    """
    if container is None:
        return "create", "the container did not exist"
    labels = container["Config"].get("Labels") or {}
    if labels.get(LABEL_LAB) != lab:
        owner = labels.get(LABEL_LAB)
        raise LabError(
            f"inventory host {name}: a container of that name exists and belongs to "
            f"{f'the lab {owner!r} (lab_name)' if owner else 'something else'}. "
            f"Rename the host in the inventory, or remove the container: podman rm -f {name}"
        )
    if labels.get(LABEL_SPEC) != spec:
        return "recreate", "its image or definition changed"
    status = str(container["State"]["Status"])
    if status == "running":
        return "probe", ""
    if status == "paused":
        return "unpause", "it was paused"
    if status in ("exited", "stopped", "created", "configured", "initialized"):
        return "start", f"it was {status}"
    return "recreate", f"it was {status}"


class Podman:
    """A thin podman wrapper that raises LabError with the last line of podman's output on failure."""

    def __init__(self, run: Runner) -> None:
        self._run = run

    def __call__(self, *args: str, what: str = "") -> str:
        """Run podman and return its output; raises LabError."""
        code, out, err = self._run(["podman", *args])
        if code:
            last = (err or out).strip().splitlines()[-1:] or [f"exit code {code}"]
            raise LabError(f"{what or 'podman ' + args[0]} failed: {last[0]}")
        return out

    def try_command(self, *args: str) -> bool:
        """Return whether a podman command succeeds."""
        return self._run(["podman", *args])[0] == 0

    def remove_containers(self, *names: str) -> None:
        """Remove containers in any state, and ignore missing ones. Raises LabError.

        ``rm --force`` fails with "container state improper: stopped" if a container exits just before podman kills it. The command is
        therefore retried once.
        """
        command = ("rm", "--force", "--ignore", "--time", "2", *names)
        if not self.try_command(*command):
            self(*command, what=f"removing {', '.join(names)}")

    def inspect_object(self, kind: str, name: str) -> dict[str, Any] | None:
        """Return podman's description of a container, network or image, or None if it does not exist."""
        code, out, _ = self._run(["podman", kind, "inspect", name])
        if code:
            return None
        found: list[dict[str, Any]] = json.loads(out)
        return found[0] if found else None

    def list_networks(self) -> list[dict[str, Any]]:
        """Return all podman networks."""
        names = self("network", "ls", "--format", "{{.Name}}").split()
        return json.loads(self("network", "inspect", *names)) if names else []


def require_systemd_sandbox(podman: Podman, host: str, user: str) -> None:
    """Raise LabError unless the host's systemd can start a unit in a sandbox like those of the cluster's services."""
    settings = (f"User={user}", "ProtectSystem=strict", "PrivateTmp=true", "PrivateDevices=true", "SystemCallFilter=@system-service")
    unit = ("systemd-run", "--wait", "--collect", "--unit=sandbox-check", *(f"--property={setting}" for setting in settings))
    # In a container, systemd may skip a sandbox that it cannot set up, so the unit checks that /usr is read-only.
    if not podman.try_command("exec", host, *unit, "findmnt", "--options", "ro", "--target", "/usr"):
        log = podman("exec", host, "journalctl", "--unit=sandbox-check", "--lines=4", "--output=cat").strip()
        raise LabError(
            f"host {host} cannot start a sandboxed systemd unit, so the cluster's services would fail. Check whether AppArmor, SELinux or "
            f"a seccomp profile in containers.conf denies mounts in podman's containers: sudo dmesg | grep -i denied\n{log}"
        )


def explain_unreachable_network(forward_rules: str) -> str:
    """Return the likely reason that containers cannot reach the network, with the fix, given the output of `iptables -S FORWARD`."""
    if "-P FORWARD DROP" not in forward_rules:
        return "Check this machine's DNS, firewall and VPN. If only a proxy reaches the internet, set lab_debian_mirror to a local mirror."
    owner, chain = ("Docker", "DOCKER-USER") if "DOCKER-USER" in forward_rules else ("A firewall", "FORWARD")
    return (
        f"{owner} has set this machine's forwarding policy to DROP, which is the likely cause. To allow the hosts' connections, run: "
        f"sudo iptables -I {chain} -i podman+ -j ACCEPT && "
        f"sudo iptables -I {chain} -o podman+ -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT"
    )


def probe_apt_repository(run: Runner, host: str, timeout_s: int) -> str:
    """Return a warning if the host cannot reach its package repository, and otherwise an empty string."""
    # Podman passes this machine's proxy variables to commands, but Ansible's ssh sessions do not have them.
    url = run(["podman", "exec", host, "env", "-i", "sh", "-c", REPOSITORY_PROBE, "sh", str(timeout_s)])[1].strip()
    if not url:
        return ""
    cause = explain_unreachable_network(run(["sh", "-c", "PATH=$PATH:/usr/sbin iptables -S FORWARD"])[1])
    return f"The lab hosts cannot download {url}, so site.yml may be unable to install Java. {cause}"
