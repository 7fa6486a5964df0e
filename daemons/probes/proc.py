"""Read a process's identity, state and TCP connections from /proc."""

from __future__ import annotations

import ipaddress
import os
import re
import sys
import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

PROC = Path("/proc")
_ESTABLISHED = 1
LISTEN = 10


@dataclass(frozen=True)
class Stat:
    """Selected fields of /proc/PID/stat.

    `start` is the start time in clock ticks since boot. It distinguishes the process from a later process with the same PID.
    """

    state: str
    threads: int
    start: int
    parent: int = field(default=0, compare=False)

    @property
    def has_exited(self) -> bool:
        """Whether the process has exited. State Z with several threads means that only the main thread has exited."""
        return self.state in "ZX" and self.threads <= 1


@dataclass(frozen=True)
class Socket:
    """A TCP connection or listening socket. IPv4-mapped addresses are converted to IPv4."""

    local_ip: str
    local_port: int
    remote_ip: str
    remote_port: int
    inode: int
    uid: int = field(default=0, compare=False)

    @property
    def local_endpoint(self) -> tuple[str, int]:
        """Address and port on this host."""
        return self.local_ip, self.local_port

    @property
    def remote_endpoint(self) -> tuple[str, int]:
        """Address and port of the other end."""
        return self.remote_ip, self.remote_port


def parse_stat(text: str) -> Stat:
    """Parse /proc/PID/stat. Fields are counted from the last ")", because the process name may contain spaces. Raises ValueError."""
    fields = text[text.rindex(")") + 1 :].split()
    if len(fields) < 20:
        raise ValueError("too few fields in stat")
    return Stat(state=fields[0], threads=int(fields[17]), start=int(fields[19]), parent=int(fields[1]))


def _decode_hex_address(text: str) -> str:
    """Decode an address of /proc/net/tcp: 32-bit words in the byte order of the machine."""
    raw = bytes.fromhex(text)
    if len(raw) not in (4, 16):
        raise ValueError(f"{text!r} is not a valid address")
    if sys.byteorder == "little":
        raw = b"".join(raw[i : i + 4][::-1] for i in range(0, len(raw), 4))
    address = ipaddress.ip_address(raw)
    if isinstance(address, ipaddress.IPv6Address) and address.ipv4_mapped:
        return str(address.ipv4_mapped)
    return str(address)


def parse_tcp_table(text: str, state: int = _ESTABLISHED) -> list[Socket]:
    """Parse /proc/net/tcp or tcp6 and return the sockets in `state` (include/net/tcp_states.h). Malformed lines are skipped."""
    sockets = []
    for line in text.splitlines()[1:]:
        fields = line.split()
        try:
            (local_ip, local_port), (remote_ip, remote_port) = (end.split(":") for end in fields[1:3])
            if int(fields[3], 16) != state:
                continue
            sockets.append(
                Socket(
                    _decode_hex_address(local_ip),
                    int(local_port, 16),
                    _decode_hex_address(remote_ip),
                    int(remote_port, 16),
                    int(fields[9]),
                    int(fields[7]),
                )
            )
        except (ValueError, IndexError):
            continue
    return sockets


def parse_socket_inodes(links: Iterable[str]) -> set[int]:
    """Return the socket inode numbers from /proc/PID/fd link targets such as ``socket:[123]``."""
    return {int(match[1]) for link in links if (match := re.fullmatch(r"socket:\[(\d+)\]", link))}


def read_stat(pid: int, root: Path = PROC) -> Stat | None:
    """Return a process's stat; None when there is no such process."""
    try:
        return parse_stat((root / str(pid) / "stat").read_text(encoding="utf-8", errors="replace"))
    except (OSError, ValueError):
        return None


def own_process_age_s() -> float:
    """Return this process's age in seconds. It includes Python's startup time, which can be long on a busy machine."""
    stat = read_stat(os.getpid())
    if stat is None:
        return 0.0
    return max(0.0, time.clock_gettime(time.CLOCK_BOOTTIME) - stat.start / os.sysconf("SC_CLK_TCK"))


def boot_id(root: Path = PROC) -> str:
    """Return the boot id. PIDs and start times are comparable only within one boot. Raises OSError."""
    return (root / "sys/kernel/random/boot_id").read_text(encoding="ascii").strip()


def connections_to_ports(pid: int, remote_ports: Iterable[int], root: Path = PROC) -> list[Socket]:
    """Return a process's established connections to these ports. Raises OSError if it has exited or belongs to another user."""
    ports = frozenset(remote_ports)
    return [socket for socket in _list_sockets_of_process(pid, _ESTABLISHED, root) if socket.remote_port in ports]


def listening_addresses(pid: int, root: Path = PROC) -> set[str]:
    """Return the addresses that a process listens on, including 0.0.0.0 and ::. Raises OSError if /proc/PID/fd is unreadable."""
    return {socket.local_ip for socket in _list_sockets_of_process(pid, LISTEN, root)}


def _read_fd_links(folder: Path) -> list[str]:
    """Return the link targets in a /proc/PID/fd directory. Raises OSError."""
    links = []
    try:
        for entry in os.scandir(folder):
            try:
                links.append(os.readlink(entry.path))  # noqa: PTH115 - The link target is not a path.
            except FileNotFoundError:
                continue
    except PermissionError:
        if os.geteuid() != 0:
            raise
        # In a container, root may lack CAP_SYS_PTRACE. The process's owner can still read the links, so run `find` as that user.
        import subprocess

        owner = folder.parent.stat()
        command = ["find", str(folder), "-lname", "socket:*", "-printf", "%l\\n"]
        done = subprocess.run(command, capture_output=True, text=True, check=False, user=owner.st_uid, group=owner.st_gid, extra_groups=[])
        return done.stdout.splitlines()
    return links


def _list_sockets_of_process(pid: int, state: int, root: Path) -> list[Socket]:
    inodes = parse_socket_inodes(_read_fd_links(root / str(pid) / "fd"))
    found = []
    for name in ("tcp", "tcp6"):
        try:
            text = (root / str(pid) / "net" / name).read_text(encoding="ascii")
        except FileNotFoundError:  # tcp6 does not exist if IPv6 is disabled.
            continue
        found += [socket for socket in parse_tcp_table(text, state) if socket.inode in inodes]
    return found


def are_all_threads_stopped(pid: int, root: Path = PROC) -> bool:
    """Return whether all threads of a process are stopped. SIGSTOP takes effect thread by thread."""
    try:
        tasks = list((root / str(pid) / "task").iterdir())
        return all(parse_stat((task / "stat").read_text(encoding="utf-8", errors="replace")).state in "TtZX" for task in tasks)
    except (OSError, ValueError):
        return True
