"""Send ZooKeeper's four-letter commands with time and size limits, and parse the responses.

This module uses only the standard library, because it runs on the hosts and inside Ansible modules. It supports the formats of ZooKeeper
3.5 to 3.9 (org.apache.zookeeper.server.command.*, ServerCnxn.dumpConnectionInfo). All responses except that of cons consist of
`key<separator>value` lines. A command must be listed in `4lw.commands.whitelist` in zoo.cfg; by default only srvr is allowed.

If the caller can read the host's client certificate, TLS is tried first. A server without TLS closes that connection, and the command is
then sent unencrypted. The commands contain no secrets.
"""

from __future__ import annotations

import ipaddress
import os
import re
import socket
import ssl
import time
from dataclasses import dataclass
from pathlib import Path

DEFAULT_TIMEOUT_S = 2.0
DEFAULT_LIMIT_BYTES = 4 * 1024 * 1024
#: The directory in which the role `certificates` puts the credentials of probes.
ACCESS_DIR = Path("/etc/spark-ha/access")


class FourLetterError(Exception):
    """A four-letter command failed. The message names the server, the command and the reason."""


class Unreachable(FourLetterError):  # noqa: N818
    """The connection failed: it was refused or reset, there is no route, the host name is unknown, or TLS failed."""


class Silent(FourLetterError):  # noqa: N818
    """The server did not send a complete response in time. Typical causes are a suspended process or a full disk."""


class NotServing(FourLetterError):  # noqa: N818
    """The server is running but is not part of a quorum: it is in an election, or is a leader without enough followers."""


class NotAllowed(FourLetterError):  # noqa: N818
    """The command is not listed in 4lw.commands.whitelist in zoo.cfg."""


class BadAnswer(FourLetterError):  # noqa: N818
    """The response is too long, is not text, or has the wrong format. Another program may be listening on the port."""


@dataclass(frozen=True, slots=True)
class Server:
    """The response to srvr. The zxid is epoch << 32 | counter, and latencies are in milliseconds."""

    version: str
    mode: str  # standalone | leader | follower | observer | read-only
    zxid: int
    node_count: int
    connections: int
    outstanding: int
    received: int
    sent: int
    latency_min: float
    latency_avg: float
    latency_max: float

    @property
    def epoch(self) -> int:
        """Election epoch: the upper half of the zxid (0 until a leader's first transaction is seen)."""
        return self.zxid >> 32


@dataclass(frozen=True, slots=True)
class Monitor:
    """The response to mntr. `values` has all keys as text. A numeric field is None if the server does not report it."""

    values: dict[str, str]
    version: str
    server_state: str  # standalone | leader | follower | observer | read-only
    znode_count: int | None
    synced_followers: int | None  # Reported only by the leader, which does not count itself.
    learners: int | None  # Followers and observers, whether synced or not. Reported only by the leader.
    quorum_size: int | None  # Number of voting members according to this server.
    min_latency: float | None
    avg_latency: float | None
    max_latency: float | None
    num_alive_connections: int | None
    outstanding_requests: int | None
    ephemerals_count: int | None


@dataclass(frozen=True, slots=True)
class Connection:
    """A client connection to a server, parsed from one line of the response to cons.

    `sid` is the session id as a signed 64-bit number, the same as Stat.ephemeralOwner on the wire; None for a
    connection without a session, such as another four-letter command. `timeout_ms` is the negotiated session timeout.
    """

    ip: str
    port: int
    sid: int | None
    queued: int
    received: int
    sent: int
    timeout_ms: int | None
    established_ms: int | None
    last_zxid: int | None
    fields: dict[str, str]


def find_client_tls_files() -> tuple[Path, Path] | None:
    """Return the CA file and the key file for ZooKeeper, or None if they are missing or this user cannot read them."""
    files = ACCESS_DIR / "zookeeper-ca.pem", ACCESS_DIR / "zookeeper.pem"
    return files if all(os.access(file, os.R_OK) for file in files) else None


def is_loopback(host: str) -> bool:
    """Return whether a host is a loopback address. Its server's name is not verified, because a company's CA does not certify it."""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def can_connect_with_tls(host: str, port: int, timeout_s: float = DEFAULT_TIMEOUT_S) -> bool:
    """Return whether this host has a client certificate and the server completes a TLS handshake. Raises Unreachable."""
    try:
        connection = _connect_tls(host, port, time.monotonic() + timeout_s)
    except OSError as error:
        raise Unreachable(f"ZooKeeper at {host}:{port}: {error.strerror or error}") from None
    if connection:
        connection.close()
    return connection is not None


def _connect(host: str, port: int, deadline: float) -> socket.socket:
    return socket.create_connection((host, port), timeout=max(0.001, deadline - time.monotonic()))


def _connect_tls(host: str, port: int, deadline: float) -> socket.socket | None:
    """Return a TLS connection, or None if this host has no client certificate or the server has no TLS. Raises OSError."""
    if not (files := find_client_tls_files()):
        return None
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(files[0])
    context.check_hostname = not is_loopback(host)
    context.load_cert_chain(files[1])
    with _connect(host, port, deadline) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            return context.wrap_socket(connection, server_hostname=host)
        except (ssl.SSLEOFError, ssl.SSLZeroReturnError, ConnectionError):
            return None


def send_command(
    host: str,
    port: int,
    word: str,
    timeout_s: float = DEFAULT_TIMEOUT_S,
    limit_bytes: int = DEFAULT_LIMIT_BYTES,
) -> str:
    """Send a four-letter command and return the complete response.

    `timeout_s` limits the whole exchange and not each read, so a server that sends bytes slowly cannot block the caller.
    Raises Unreachable, Silent, NotServing, NotAllowed or BadAnswer, or ValueError if `word` is not four lowercase letters.
    """
    if not re.fullmatch(r"[a-z]{4}", word):
        raise ValueError(f"'{word}' is not a four-letter command")
    where = f"ZooKeeper at {host}:{port}, command {word}"
    deadline = time.monotonic() + timeout_s
    chunks: list[bytes] = []
    size = 0
    try:
        with _connect_tls(host, port, deadline) or _connect(host, port, deadline) as connection:
            connection.sendall(word.encode("ascii"))
            while True:
                left = deadline - time.monotonic()
                if left <= 0:
                    raise Silent(f"{where}: no complete response within {timeout_s:g} s")
                connection.settimeout(left)
                chunk = connection.recv(65536)
                if not chunk:
                    break
                size += len(chunk)
                if size > limit_bytes:
                    raise BadAnswer(f"{where}: the response is longer than {limit_bytes} bytes")
                chunks.append(chunk)
    except TimeoutError:
        raise Silent(f"{where}: no complete response within {timeout_s:g} s") from None
    except OSError as error:
        # Discard a partial response, so that an incomplete list of sessions is not mistaken for the full list.
        raise Unreachable(f"{where}: {error.strerror or error}") from None
    try:
        text = b"".join(chunks).decode("utf-8")
    except UnicodeDecodeError:
        raise BadAnswer(f"{where}: the response is not text") from None
    if "not currently serving requests" in text[:200]:
        raise NotServing(f"{where}: the server runs but is not part of a quorum")
    if "not in the whitelist" in text[:200]:
        raise NotAllowed(f"{where}: not in 4lw.commands.whitelist of zoo.cfg")
    return text


def query_ruok(host: str, port: int, timeout_s: float = DEFAULT_TIMEOUT_S) -> bool:
    """Return whether the server responds to ruok with imok. That does not imply a quorum. Raises FourLetterError."""
    return send_command(host, port, "ruok", timeout_s, 64) == "imok"


def query_srvr(host: str, port: int, timeout_s: float = DEFAULT_TIMEOUT_S) -> Server:
    """Send srvr and return the parsed response. Raises FourLetterError."""
    return parse_srvr(send_command(host, port, "srvr", timeout_s))


def query_mntr(host: str, port: int, timeout_s: float = DEFAULT_TIMEOUT_S) -> Monitor:
    """Send mntr and return the parsed response. Raises FourLetterError."""
    return parse_mntr(send_command(host, port, "mntr", timeout_s))


def cons(host: str, port: int, timeout_s: float = DEFAULT_TIMEOUT_S) -> list[Connection]:
    """Send cons and return the clients of this server only. Raises FourLetterError."""
    return parse_cons(send_command(host, port, "cons", timeout_s))


def parse_srvr(text: str) -> Server:
    """Parse the response to srvr. Raises BadAnswer if the version, mode or zxid is missing."""
    values: dict[str, str] = {}
    for line in text.splitlines():
        key, colon, value = line.partition(":")
        if colon:
            values[key.strip()] = value.strip()
    version, mode, zxid = values.get("Zookeeper version", ""), values.get("Mode", ""), values.get("Zxid", "")
    if not (version and mode and zxid):
        raise BadAnswer(f"invalid response to srvr: {text[:80]!r}")
    low, avg, high = ([*values.get("Latency min/avg/max", "").split("/"), "", "", ""])[:3]
    try:
        return Server(
            version=_extract_version_number(version),
            mode=mode,
            zxid=int(zxid, 16),
            node_count=int(values.get("Node count", "0")),
            connections=int(values.get("Connections", "0")),
            outstanding=int(values.get("Outstanding", "0")),
            received=int(values.get("Received", "0")),
            sent=int(values.get("Sent", "0")),
            latency_min=float(low or 0),
            latency_avg=float(avg or 0),
            latency_max=float(high or 0),
        )
    except ValueError as error:
        raise BadAnswer(f"invalid response to srvr: {error}") from None


def parse_mntr(text: str) -> Monitor:
    """Parse the response to mntr. Raises BadAnswer if the server state is missing."""
    values: dict[str, str] = {}
    for line in text.splitlines():
        key, tab, value = line.partition("\t")
        if tab:
            values[key.strip()] = value.strip()
    if "zk_server_state" not in values:
        raise BadAnswer(f"invalid response to mntr: {text[:80]!r}")

    def int_field(key: str) -> int | None:
        number = float_field(key)
        return None if number is None else int(number)

    def float_field(key: str) -> float | None:
        try:
            # 3.6 and later print some counters as floats ("2.0").
            return float(values[key])
        except (KeyError, ValueError, OverflowError):
            return None

    return Monitor(
        values=values,
        version=_extract_version_number(values.get("zk_version", "")),
        server_state=values["zk_server_state"],
        znode_count=int_field("zk_znode_count"),
        synced_followers=int_field("zk_synced_followers"),
        learners=int_field("zk_learners"),
        quorum_size=int_field("zk_quorum_size"),
        min_latency=float_field("zk_min_latency"),
        avg_latency=float_field("zk_avg_latency"),
        max_latency=float_field("zk_max_latency"),
        num_alive_connections=int_field("zk_num_alive_connections"),
        outstanding_requests=int_field("zk_outstanding_requests"),
        ephemerals_count=int_field("zk_ephemerals_count"),
    )


# Matches " /127.0.0.1:43122[1](queued=0,...)". A host name may precede the slash, and JDK 14 and later put IPv6 addresses in brackets.
_CONNECTION = re.compile(r"^\s*[^/\s]*/\[?(?P<ip>[0-9A-Fa-f:.]+)(?:%[^\]:]+)?\]?:(?P<port>\d+)\[\d+\]\((?P<fields>[^)]*)\)\s*$")


def parse_cons(text: str) -> list[Connection]:
    """Parse the response to cons. An empty response means no connections. Raises BadAnswer for a malformed line."""
    connections = []
    for line in text.splitlines():
        if not line.strip():
            continue
        match = _CONNECTION.match(line)
        if match is None:
            raise BadAnswer(f"invalid line in the response to cons: {line[:80]!r}")
        fields = dict(pair.partition("=")[::2] for pair in match["fields"].split(",") if pair)
        try:
            connections.append(
                Connection(
                    ip=normalize_ip(match["ip"]),
                    port=int(match["port"]),
                    sid=to_signed_int64(int(fields["sid"], 16)) if "sid" in fields else None,
                    queued=int(fields.get("queued", "0")),
                    received=int(fields.get("recved", "0")),
                    sent=int(fields.get("sent", "0")),
                    timeout_ms=int(fields["to"]) if "to" in fields else None,
                    established_ms=int(fields["est"]) if "est" in fields else None,
                    last_zxid=to_signed_int64(int(fields["lzxid"], 16)) if "lzxid" in fields else None,
                    fields=fields,
                )
            )
        except ValueError as error:
            raise BadAnswer(f"invalid line in the response to cons: {line[:80]!r}: {error}") from None
    return connections


def normalize_ip(text: str) -> str:
    """Normalize an IP address: compress IPv6, and convert IPv4-mapped addresses to IPv4. Raises ValueError if it is invalid."""
    address = ipaddress.ip_address(text)
    if isinstance(address, ipaddress.IPv6Address) and address.ipv4_mapped:
        return str(address.ipv4_mapped)
    return str(address)


def to_signed_int64(number: int) -> int:
    """Convert to a signed 64-bit integer. Java prints a hexadecimal long as unsigned, but ZooKeeper clients use the signed value."""
    number &= 0xFFFFFFFFFFFFFFFF
    return number - (1 << 64) if number >> 63 else number


def _extract_version_number(text: str) -> str:
    """Extract the version number, for example '3.9.5' from '3.9.5-293c895..., built on ...'."""
    return re.split(r"[-,\s]", text.strip(), maxsplit=1)[0]
