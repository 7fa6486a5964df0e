"""Advice for a failed ssh login or a failed sudo. Preflight and the cluster lock share it. No I/O."""

from collections.abc import Mapping

from ...module_utils.topology.ssh_files import host_key_removal_command

UNREACHABLE_FIX = "start the host, correct ansible_host and ansible_port, remove the host from the inventory, or exclude it with --limit."
# ssh lists the accepted methods in parentheses. Other programs report "Permission denied" without them.
_REJECTED_LOGIN = ("permission denied (", "too many authentication failures", "invalid/incorrect", "failed to authenticate")
# These lists have the messages of Ansible, sudo and sudo-rs.
_MISSING_PASSWORD = ("missing sudo password", "a password is required", "interactive authentication is required")
_NO_SUDO = ("sudo: not found", "sudo: command not found", "not in the sudoers", "may not run sudo", "not allowed to", "can't do that")


def suggest_login_fix(error: str) -> str:
    """Return the fix for an error of ssh or sudo, or "" if the error has another cause."""
    lowered = error.lower()
    command = host_key_removal_command(error)
    if command:
        return f"if the host was reinstalled, run: {command}   Then ssh to it once and compare the fingerprint with the one on its console."
    if "host key verification failed" in lowered:
        return "compare the host key with the one in known_hosts. If the host is new, ssh to it once and verify the fingerprint."
    if any(text in lowered for text in _REJECTED_LOGIN):
        return (
            "check ansible_user and the ssh key. If the host accepts only passwords, set ssh_trust_first_login_password "
            "and ssh_trust_first_login_fingerprint."
        )
    if "failed to connect to the host" in lowered:
        return UNREACHABLE_FIX
    if "waiting for privilege escalation prompt" in lowered:
        return "check that sudo responds quickly on the host."
    if "incorrect sudo password" in lowered:
        return "check the sudo password of ansible_user."
    if any(text in lowered for text in _MISSING_PASSWORD):
        return "run with --ask-become-pass (-K), or give ansible_user passwordless sudo."
    if any(text in lowered for text in _NO_SUDO):
        return "install sudo and allow ansible_user to run all commands with it, or log in as root."
    return ""


def describe_lock_failure(errors: Mapping[str, str]) -> str:
    """Return the error message for a run that could lock no host. `errors` has each lock host's error."""
    hosts_by_fix: dict[str, list[str]] = {}
    for host, error in sorted(errors.items()):
        hosts_by_fix.setdefault(suggest_login_fix(error), []).append(host)
    lines = ["Could not store the cluster lock on any master or ZooKeeper host."]
    for fix, hosts in hosts_by_fix.items():
        lines += [f"  {host}: {errors[host]}" for host in hosts]
        lines.append(f"  Fix: {fix or 'check ssh, sudo and lock_cluster_file on these hosts.'}")
    # After a failed login or sudo, the run would also fail without the lock.
    if set(hosts_by_fix) <= {"", UNREACHABLE_FIX}:
        lines.append("To run without the lock, add -e lock_enabled=false.")
    return "\n".join(lines)
