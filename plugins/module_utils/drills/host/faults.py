"""Build the commands that inject and roll back each fault. No I/O.

Commands are argument lists and run as root on the target host. Faults that act on a container of the test lab run on the Ansible controller
instead. Shell scripts receive values as arguments, so that the shell never interprets the values. Every rollback is idempotent, and is safe
when the fault is not active.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Sequence
from dataclasses import replace

from ..scene import LAB, Fault, Refusal, Scene, Undo
from .rollback import FAULT_UNITS

Command = tuple[str, ...]

#: The systemd drop-in that overrides a unit during a drill. It is under /run, so a reboot removes it.
DROP_IN = "90-spark-ha-drill.conf"
#: The nftables table that drills use.
TABLE = "inet spark_ha_drill"
#: A fault's command prints this text if the process that it targets does not run on this host. The drill then records the fault as skipped.
#: The fault's rollback commands still run.
NOT_HERE = "spark-ha-drill: not here"
#: Some faults leave the cluster without a leader. A timer on the host rolls such a fault back after this many seconds. The delay is short
#: so that the outage ends soon if the Ansible controller dies during the drill.
SOON_S = 90
MASTER, WORKER, ZOOKEEPER = "master", "worker", "zookeeper"
#: The display name of each service.
CALLED = {MASTER: "master", WORKER: "worker", ZOOKEEPER: "ZooKeeper server"}


def shell_command(script: str, *values: str) -> Command:
    """Return a command that runs a shell script with `values` as $1, $2 and so on."""
    return ("/bin/sh", "-c", script, "drill", *values)


def fault_name(fault: str, host: str) -> str:
    """Return the name of a fault on a host: at most 64 lower-case letters, digits, underscores and hyphens."""
    return f"{fault}-{re.sub(r'[^a-z0-9_-]', '-', host.lower())}"[:64]


def build_rollback_step(fault: Fault, what: str = "") -> Undo:
    """Return the step that rolls back a fault."""
    return Undo(fault.name, fault.host, what, fault.where)


def _kill_unit_command(unit: str, whom: str = "main", signal: str = "KILL") -> Command:
    return ("systemctl", "kill", f"--signal={signal}", f"--kill-who={whom}", unit)


def _start_unit_command(unit: str) -> Command:
    """Return a command that starts a unit if it is installed. The unit is missing if the drill moved the master to another host."""
    return shell_command('[ "$(systemctl show --property=LoadState --value "$1")" = loaded ] || exit 0; exec systemctl start "$1"', unit)


# --- Process faults ---


def build_kill_fault(scene: Scene, part: str, host: str, what: str = "") -> Fault:
    """Return a fault that sends SIGKILL to a unit's main process. systemd restarts the unit."""
    unit = scene.systemd_unit_name(part)
    return Fault(
        fault_name(f"kill-{part}", host),
        host,
        what or f"SIGKILL of the {CALLED[part]}",
        (_kill_unit_command(unit),),
        (_start_unit_command(unit),),
        unit=unit,
    )


def _build_systemctl_fault(verb: str, scene: Scene, part: str, host: str, what: str) -> Fault:
    unit = scene.systemd_unit_name(part)
    command = ("systemctl", verb, unit)
    return Fault(
        fault_name(f"{verb}-{part}", host),
        host,
        what or f"systemctl {verb} of the {CALLED[part]}",
        (command,),
        (_start_unit_command(unit),),
        unit=unit,
    )


def build_stop_fault(scene: Scene, part: str, host: str, what: str = "") -> Fault:
    """Return a fault that stops a unit with systemctl."""
    return _build_systemctl_fault("stop", scene, part, host, what)


def build_restart_fault(scene: Scene, part: str, host: str, what: str = "") -> Fault:
    """Return a fault that restarts a unit and waits until it is up. A leading master passes leadership to a standby before it stops."""
    return _build_systemctl_fault("restart", scene, part, host, what)


def _add_drop_in_commands(unit: str, *settings: str) -> list[Command]:
    script = 'umask 022; mkdir -p -- "$1" && f=$1/$2 && shift 2 && printf "%s\\n" "[Service]" "$@" >"$f"'
    return [shell_command(script, f"/run/systemd/system/{unit}.d", DROP_IN, *settings), ("systemctl", "daemon-reload")]


def _remove_drop_in_commands(unit: str) -> list[Command]:
    script = 'rm -f -- "$1/$2"; rmdir -- "$1" 2>/dev/null || :'
    return [shell_command(script, f"/run/systemd/system/{unit}.d", DROP_IN), ("systemctl", "daemon-reload")]


def build_kill_and_keep_down_fault(scene: Scene, part: str, host: str, whom: str = "main", what: str = "", after_s: int = 0) -> Fault:
    """Return a fault that kills a unit's main process, or all its processes, and disables automatic restarts until the rollback."""
    unit = scene.systemd_unit_name(part)
    killed = "all processes of the" if whom == "all" else "the"
    return Fault(
        fault_name(f"down-{part}", host),
        host,
        what or f"SIGKILL of {killed} {CALLED[part]}, which is kept down",
        (*_add_drop_in_commands(unit, "Restart=no"), _kill_unit_command(unit, whom)),
        # These are the rollback commands. daemon-reload is slow and would add to the measured recovery time, so start the unit first. If
        # that start fails, the last command starts the unit again after the reload.
        (shell_command('systemctl start "$1" || :', unit), *_remove_drop_in_commands(unit), _start_unit_command(unit)),
        unit=unit,
        after_s=after_s,
    )


#: Deletes ZooKeeper's snapshots and transaction logs. The myid file, which identifies the server, is kept.
_EMPTY = """
unit=$1; shift
while [ "$(systemctl show --property=MainPID --value "$unit")" != 0 ]; do sleep 0.1; done
for directory do rm -rf -- "$directory/version-2"; done
"""


def build_zookeeper_data_loss_fault(scene: Scene, host: str) -> Fault:
    """Return a fault that kills a ZooKeeper server and permanently deletes its data. The rollback starts the empty server."""
    down = build_kill_and_keep_down_fault(scene, ZOOKEEPER, host, after_s=SOON_S)
    directories = tuple(str(one) for one in scene.settings["zookeeper_directories"])
    return replace(
        down,
        name=fault_name("lost-data", host),
        what=f"SIGKILL of the ZooKeeper server on {host}, which is kept down and loses its data",
        inject=(*down.inject, shell_command(_EMPTY, down.unit, *directories)),
    )


#: A Python script that changes the watchdog timeout of a running systemd unit. It sends WATCHDOG_USEC to systemd in the name of the unit's
#: main process, which requires root. A timeout of 0 disables the watchdog. In that case the script fails unless systemd applies the change
#: within 2 s, because an active watchdog would kill the process that the drill is about to pause.
_WATCHDOG = """
import socket, struct, subprocess, sys, time
unit, microseconds = sys.argv[1:]
def show(name):
    command = ["systemctl", "show", "--property=" + name, "--value", unit]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()
shown = show("MainPID")
if int(shown or 0):
    who = (socket.SOL_SOCKET, socket.SCM_CREDENTIALS, struct.pack("3i", int(shown), 0, 0))
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        notify.sendmsg([b"WATCHDOG_USEC=" + microseconds.encode()], [who], 0, "/run/systemd/notify")
    end = time.monotonic() + 2
    while microseconds == "0" and (now := show("WatchdogUSec")) not in ("0", "infinity"):
        if time.monotonic() > end:
            sys.exit("the watchdog of " + unit + " is still on, WatchdogUSec is " + now + ": systemd did not apply WATCHDOG_USEC=0")
        time.sleep(0.1)
"""


def _watchdog_timeout_command(scene: Scene, unit: str, seconds: float) -> Command:
    return (*scene.python_command, "-I", "-c", _WATCHDOG, unit, str(int(seconds * 1_000_000)))


def build_hang_fault(scene: Scene, part: str, host: str, watched: bool = True, what: str = "", whom: str = "main") -> Fault:
    """Return a fault that sends SIGSTOP to a unit's main process, or all its processes. `watched=False` disables the watchdog first."""
    unit = scene.systemd_unit_name(part)
    seconds = float(scene.settings.get("watchdog_s", 0))
    switch = seconds > 0 and not watched
    return Fault(
        fault_name(f"hang-{part}", host),
        host,
        what or f"SIGSTOP of the {CALLED[part]}",
        (*((_watchdog_timeout_command(scene, unit, 0),) if switch else ()), _kill_unit_command(unit, whom, "STOP")),
        # SIGCONT fails if the unit has exited in the meantime, so that error is ignored.
        (
            *((_watchdog_timeout_command(scene, unit, seconds),) if switch else ()),
            shell_command('systemctl kill --signal=CONT "--kill-who=$2" "$1" 2>/dev/null || :', unit, whom),
            _start_unit_command(unit),
        ),
        unit=unit,
    )


#: A shell script that repeatedly pauses and resumes a unit's main process. On SIGTERM or SIGINT, it resumes the process before it exits.
_THROTTLE = """
trap 'kill -CONT "$pid" 2>/dev/null; exit 0' TERM INT
while :; do
  pid=$(systemctl show --property=MainPID --value "$1")
  turn=0
  while [ "$turn" -lt 20 ] && [ "$pid" -gt 0 ] && kill -STOP "$pid" 2>/dev/null; do
    sleep "$2"; kill -CONT "$pid" 2>/dev/null; sleep "$3"; turn=$((turn + 1))
  done
  [ "$turn" -gt 0 ] || sleep 1
done
"""


def build_slowdown_fault(scene: Scene, part: str, host: str, stopped_s: float, awake_s: float) -> Fault:
    """Return a fault that slows a unit down, using a transient unit that repeatedly pauses and resumes the main process."""
    unit = scene.systemd_unit_name(part)
    fault = fault_name(f"slow-{part}", host)
    own = f"{FAULT_UNITS}{fault}.service"
    run = ("systemd-run", "--collect", "--quiet", f"--unit={own}", "--property=RuntimeMaxSec=900", "--property=TimeoutStopSec=10")
    share = round(100 * awake_s / (stopped_s + awake_s))
    return Fault(
        fault,
        host,
        f"the {CALLED[part]} runs only {share} % of the time, with pauses of {stopped_s:g} s",
        ((*run, *shell_command(_THROTTLE, unit, f"{stopped_s:g}", f"{awake_s:g}")),),
        (
            shell_command(
                'systemctl stop "$1" 2>/dev/null || :; systemctl kill --signal=CONT --kill-who=main "$2" 2>/dev/null || :', own, unit
            ),
            _start_unit_command(unit),
        ),
        unit=unit,
    )


# --- Network faults ---

#: Deleting a missing table is an error, so add the table first in the same transaction.
_NO_TABLE = f"add table {TABLE}; delete table {TABLE}"
#: Removes the drill's nftables rules. If nft is unusable on this host, no rules can have been added, so the command exits with 0.
_REMOVE_RULES = shell_command('nft list tables >/dev/null 2>&1 || exit 0; exec nft "$1"', _NO_TABLE)


def _nftables_ruleset(incoming: Sequence[str], outgoing: Sequence[str]) -> str:
    """Return an nftables table with the given input and output rules. Its priority makes it run before the host's filter tables."""
    chains = []
    for hook, rules in (("input", incoming), ("output", outgoing)):
        lines = (f"type filter hook {hook} priority -300", "policy accept", *rules)
        chains.append("\n".join((f"chain {hook} {{", *lines, "}")))
    return "\n".join((f"add table {TABLE}", f"delete table {TABLE}", f"table {TABLE} {{", *chains, "}"))


def _require_ip_address(scene: Scene, host: str) -> str:
    """Return a host's IP address. Raise Refusal for a host name, because the value is inserted into nftables rules."""
    try:
        return str(ipaddress.ip_address(scene.addresses.get(host, "")))
    except ValueError:
        problem = f"is {scene.addresses[host]!r}" if host in scene.addresses else "is not known"
        raise Refusal(f"the address of {host} {problem}; a partition needs an IP address: set cluster_ip") from None


def _format_nftables_ports(ports: Sequence[int]) -> str:
    """Format one port or a set of ports for nftables."""
    return str(ports[0]) if len(ports) == 1 else f"{{ {', '.join(map(str, ports))} }}"


def build_network_partition_fault(scene: Scene, host: str, with_server: bool) -> Fault:
    """Return a fault that disconnects a host's master from ZooKeeper and from all other hosts. Raise Refusal if an address is unknown.

    If `with_server` is true, the ZooKeeper server on the same host is cut off together with the master, and the master can still reach it.
    If `with_server` is false, that server stays connected to the other servers, but the master cannot reach any ZooKeeper server,
    including the local server. SSH and the drill's status requests to the master are always allowed.
    """
    addresses = {
        name: _require_ip_address(scene, name) for name in {*scene.masters, *scene.workers, *scene.servers, *scene.addresses, scene.seat}
    }
    others = sorted(one for name, one in addresses.items() if one != addresses[host])
    families = {"ip": [one for one in others if ":" not in one], "ip6": [one for one in others if ":" in one]}
    port = scene.settings["ports"]
    servers = [int(one) for one in port["zookeeper"]]
    seat = addresses[scene.seat]
    kind = "ip6" if ":" in seat else "ip"
    ssh = _format_nftables_ports(sorted({int(one) for one in scene.settings.get("ssh_ports", {}).get(host, ())} or {22}))
    # A master on the observer host must not reach the disconnected ZooKeeper server through the observer's exception.
    polled_servers = [] if with_server and scene.seat in scene.masters else servers
    seen = _format_nftables_ports([int(port["master_pages"][host]), *polled_servers])
    incoming = [f"tcp dport {ssh} accept", f"{kind} saddr {seat} tcp dport {seen} accept"]
    outgoing = [f"tcp sport {ssh} accept", f"{kind} daddr {seat} tcp sport {seen} accept"]
    if not with_server:
        ensemble = _format_nftables_ports([int(port["zookeeper_peer"]), int(port["zookeeper_election"])])
        for rules, theirs, mine in ((incoming, "saddr", ("sport", "dport")), (outgoing, "daddr", ("dport", "sport"))):
            # Block this host's clients from every ZooKeeper server. The rules after this one keep the local ZooKeeper server connected to
            # the other servers and to clients on other hosts.
            rules.append(f"tcp {mine[0]} {_format_nftables_ports(servers)} drop")
            for family, known in families.items():
                if known:
                    hosts = f"{family} {theirs} {{ {', '.join(known)} }}"
                    rules += [f"{hosts} tcp {mine[1]} {_format_nftables_ports(servers)} accept", f"{hosts} tcp dport {ensemble} accept"]
                    rules.append(f"{hosts} tcp sport {ensemble} accept")
    for family, known in families.items():
        if known:
            incoming.append(f"{family} saddr {{ {', '.join(known)} }} drop")
            outgoing.append(f"{family} daddr {{ {', '.join(known)} }} drop")
    what = "the leading master's host, with its ZooKeeper server," if with_server else "the leading master"
    return Fault(
        fault_name("partition", host),
        host,
        f"{what} is disconnected from the ensemble and from all other hosts",
        (("nft", _nftables_ruleset(incoming, outgoing)),),
        (_REMOVE_RULES,),
        unit=scene.systemd_unit_name(MASTER),
    )


# --- Disk faults ---

#: A shell script that simulates a full disk. For each directory, it creates a small tmpfs, copies the directory's contents into it (if they
#: are at most 8 MiB), fills the remaining space, and mounts the tmpfs over the directory. It skips a symlink that a job could have created.
_FULL = """
set -e
mounted=0
for directory do
  [ -d "$directory" ] || continue
  [ -z "$(find "$directory" -maxdepth 0 -type l ! -user root)" ] || continue
  mountpoint -q -- "$directory" && continue
  kept=$(du -sk -- "$directory" | cut -f1)
  [ "$kept" -le 8192 ] || kept=0
  new=$(mktemp -d /tmp/spark-ha-drill.XXXXXX)
  trap 'umount -- "$new" 2>/dev/null; rmdir -- "$new"' EXIT
  mount -t tmpfs -o "size=$((2 * kept + 256))k" spark-ha-drill "$new"
  [ "$kept" -eq 0 ] || cp -a -- "$directory/." "$new/"
  chown --reference="$directory" -- "$new"; chmod --reference="$directory" -- "$new"
  dd if=/dev/zero of="$new/spark-ha-drill-full" bs=1k 2>/dev/null || :
  mount --bind "$new" "$directory"; umount "$new"; rmdir "$new"; trap - EXIT
  mounted=1
done
[ "$mounted" = 1 ] || { echo "no directory could be filled: each of $* is missing or already a mount point" >&2; exit 1; }
"""
#: A shell script that unmounts the full tmpfs file systems. It then restarts the unit, whose process may still have files open on them.
_UNMOUNT = """
unit=$1; shift; found=0; failed=0
for directory do
  while [ "$(findmnt -n -o SOURCE -M "$directory" | tail -n 1)" = spark-ha-drill ]; do
    found=1; umount -l -- "$directory" || { failed=1; break; }
  done
done
[ "$found" = 0 ] || systemctl restart "$unit" || failed=1
exit "$failed"
"""


def build_disk_full_fault(scene: Scene, host: str) -> Fault:
    """Return a fault that leaves no free space in the directories that a master writes to.

    The fault mounts a full tmpfs over each directory. A running master is not affected until it restarts: its open files stay on the real
    disk, and in a container the new mounts are not visible to it. The rollback unmounts each tmpfs and restarts the master, so that the
    master writes to the real disk again.
    """
    unit = scene.systemd_unit_name(MASTER)
    directories = tuple(str(one) for one in scene.settings["master_directories"])
    return Fault(
        fault_name("disk-full", host),
        host,
        f"no space left in {', '.join(directories)}",
        (shell_command(_FULL, *directories),),
        (shell_command(_UNMOUNT, unit, *directories), _start_unit_command(unit)),
        unit=unit,
    )


# --- Lab host faults ---


def build_power_cut_fault(host: str, what: str = "") -> Fault:
    """Return a fault that simulates a power cut by killing the container that acts as `host`.

    Killing a container closes its connections with a TCP RST, which a real power cut does not. The fault therefore drops all packets first.
    """
    silent = _nftables_ruleset(("drop",), ("drop",))
    return Fault(
        fault_name("power-cut", host),
        host,
        what or "the host loses power",
        (("podman", "exec", host, "nft", silent), ("podman", "kill", host)),
        # The rollback starts the container and deletes the rules that drop packets. The rules still exist only if the kill did not happen.
        (("podman", "start", host), ("podman", "exec", host, "nft", _NO_TABLE)),
        where=LAB,
    )


def build_host_freeze_fault(host: str) -> Fault:
    """Return a fault that pauses all processes on a lab host."""
    thaw = shell_command('if [ "$(podman inspect --format "{{.State.Paused}}" "$1")" = true ]; then exec podman unpause "$1"; fi', host)
    return Fault(fault_name("freeze", host), host, "the host is frozen", (("podman", "pause", host),), (thaw,), where=LAB)
