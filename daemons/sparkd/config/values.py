"""Parse values in Spark's syntax: durations, sizes, booleans and numbers. A parser's ValueError describes the allowed values. No I/O.

Source: org.apache.spark.network.util.JavaUtils (timeStringAs, byteStringAs), ConfigHelpers (toBoolean, toNumber).
"""

from __future__ import annotations

import base64
import binascii
import re
from collections.abc import Callable
from dataclasses import dataclass

from ..shared.byte_sizes import parse_size

_TIME = re.compile(r"(-?[0-9]{1,19})([a-z]+)?")
TIME_UNITS = {"us": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "min": 60.0, "h": 3600.0, "d": 86400.0}
INT_MAX = 2**31 - 1

#: Minimum key length. Spark's JWSFilter rejects shorter keys, because HS256 needs 256 bits.
TOKEN_KEY_BYTES = 32


def parse_duration_s(text: str, unit: str = "s") -> float:
    """Parse a duration and return it in seconds. `unit` applies to a number without a suffix."""
    match = _TIME.fullmatch(text.strip().lower())
    suffix = (match.group(2) or unit) if match else ""
    if match is None or suffix not in TIME_UNITS:
        raise ValueError("a whole number and a unit: us, ms, s, m, min, h or d, as in 60s or 2min")
    return int(match.group(1)) * TIME_UNITS[suffix]


def parse_store_size(text: str) -> int:
    """Parse the size limit of the state store and return it in bytes. The minimum is 1 MiB, the size of the largest possible record."""
    found = parse_size(text)
    if found < 1 << 20:
        raise ValueError("at least 1m; a bare number is bytes, so give the unit: 64m or 128m")
    return found


def parse_memory_mb(text: str) -> int:
    """Parse a memory size and return it in MiB.

    A size below 1 MiB is rejected, because the user probably forgot the unit (WorkerArguments.checkWorkerMemory).
    """
    found = parse_size(text) >> 20
    if found <= 0:
        raise ValueError("at least 1m; a bare number is bytes, so give the unit: 512m or 2g")
    return found


def parse_boolean(text: str) -> bool:
    """Parse "true" or "false", ignoring case."""
    found = {"true": True, "false": False}.get(text.strip().lower())
    if found is None:
        raise ValueError("true or false")
    return found


@dataclass(frozen=True, slots=True)
class IntegerRange:
    """A parser for an integer between `least` and `most`, inclusive."""

    least: int = 0
    most: int = INT_MAX

    def __call__(self, text: str) -> int:
        """Return the integer. Raises ValueError."""
        try:
            found = int(text.strip()) if re.fullmatch(r"[+-]?[0-9]{1,19}", text.strip()) else None
        except ValueError:
            found = None
        if found is None or not self.least <= found <= self.most:
            raise ValueError(f"a whole number from {self.least} to {self.most}")
        return found


port = IntegerRange(0, 65535)


@dataclass(frozen=True, slots=True)
class Choice:
    """A parser that accepts one of `words`, ignoring case."""

    words: tuple[str, ...]

    def __call__(self, text: str) -> str:
        """Return the matching word in its canonical spelling. Raises ValueError."""
        for word in self.words:
            if text.strip().lower() == word.lower():
                return word
        raise ValueError("one of " + ", ".join(self.words))


@dataclass(frozen=True, slots=True)
class Seconds:
    """A parser for a duration of at least `least` seconds."""

    least: float = 0.0
    unit: str = "s"

    def __call__(self, text: str) -> float:
        """Return the duration in seconds. Raises ValueError."""
        found = parse_duration_s(text, self.unit)
        if found < self.least:
            raise ValueError(f"a time of at least {self.least:g} s, as in 60s or 2min")
        return found


@dataclass(frozen=True, slots=True)
class Pattern:
    """A parser for a java.util.Formatter id pattern. The pattern must contain the %s and %d fields listed in `fields`, in that order."""

    fields: str  # For example, "sd" requires one %s followed by one %d.

    def __call__(self, text: str) -> str:
        """Return the validated pattern. Characters are restricted, because ids are used in znode names, directory names and URLs."""
        found = "".join(re.findall(r"%0?[0-9]*([a-zA-Z%])", text))
        rest = re.sub(r"%0?[0-9]*[sd]", "", text)
        if found != self.fields or not re.fullmatch(r"[A-Za-z0-9_.-]*", rest):
            wanted = ", ".join(f"%{letter}" for letter in self.fields)
            raise ValueError(f"letters, digits, '-', '_' and '.' around {wanted}, in this order")
        return text


def parse_regexes(text: str) -> tuple[str, ...]:
    """Parse a comma-separated list of regular expressions."""
    found = parse_comma_list(text)
    for item in found:
        try:
            re.compile(item)
        except re.error as error:
            raise ValueError(f"regular expressions separated by commas; {item!r} is invalid ({error})") from None
    return found


def parse_comma_list(text: str) -> tuple[str, ...]:
    """Split a comma-separated list, and strip whitespace from each item."""
    return tuple(word.strip() for word in text.split(",") if word.strip())


def parse_quorum_servers(text: str) -> tuple[tuple[str, int, int], ...]:
    """Parse a comma-separated list of HOST:PEER_PORT:ELECTION_PORT."""
    servers = []
    for word in parse_comma_list(text):
        match = re.fullmatch(r"(\S+):(\d{1,5}):(\d{1,5})", word, re.ASCII)
        if match is None or not all(0 < int(port) <= 65535 for port in match.groups()[1:]):
            raise ValueError("use HOST:PEER_PORT:ELECTION_PORT, such as zk2:2888:3888, and separate the servers with commas")
        servers.append((match[1].strip("[]"), int(match[2]), int(match[3])))
    return tuple(servers)


def parse_absolute_paths(text: str) -> tuple[str, ...]:
    """Split a list of absolute paths at commas and colons."""
    paths = parse_comma_list(text.replace(":", ","))
    if not all(path.startswith("/") for path in paths):
        raise ValueError("expected absolute paths, separated by commas or colons")
    return paths


def parse_single_line(text: str) -> str:
    """Return the stripped text, which must be a single line."""
    if "\n" in text or "\0" in text:
        raise ValueError("a single line of text")
    return text.strip()


def parse_token_key(text: str) -> bytes:
    """Return a JWS key given in Base64URL (org.apache.spark.ui.JWSFilter, parameter secretKey)."""
    plain = text.strip().rstrip("=")
    try:
        key = base64.urlsafe_b64decode(plain + "=" * (-len(plain) % 4)) if re.fullmatch(r"[A-Za-z0-9_-]+", plain) else b""
    except (ValueError, binascii.Error):
        key = b""
    if len(key) < TOKEN_KEY_BYTES:
        raise ValueError(f"at least {TOKEN_KEY_BYTES} bytes in Base64URL; generate a key with: openssl rand -base64 48 | tr '+/' '-_'")
    return key


def parse_master_url(text: str) -> tuple[tuple[str, int], ...]:
    """Return the host and port of each master in a URL such as spark://h1:7077,h2:7077 (Utils.parseStandaloneMasterUrls)."""
    allowed = "spark://host:port, or a comma-separated list such as spark://h1:7077,h2:7077"
    if not text.startswith("spark://"):
        raise ValueError(allowed)
    found = []
    for item in text.removeprefix("spark://").split(","):
        address = parse_endpoint(item.strip(), 0)
        if address is None or address[1] == 0:
            raise ValueError(f"{allowed}; {item!r} is not host:port")
        found.append(address)
    return tuple(dict.fromkeys(found))


def parse_web_url(text: str) -> str:
    """Return a URL without a trailing slash. The scheme defaults to http. Raises ValueError."""
    url = text.strip().rstrip("/")
    url = url if "://" in url else f"http://{url}"
    if not re.fullmatch(r"https?://[A-Za-z0-9._~\[\]:-]+(/[A-Za-z0-9/._~%-]*)?", url):
        raise ValueError("a URL like http://host:18080")
    return url


def parse_proxy_url(text: str) -> str:
    """Return a URL, or only a path prefix as Spark also allows, without a trailing slash. Raises ValueError."""
    if re.fullmatch(r"/(?!/)[A-Za-z0-9/._~%-]*", text.strip()):
        return text.strip().rstrip("/")
    try:
        return parse_web_url(text)
    except ValueError:
        raise ValueError("a URL like https://host/spark, or a path like /spark") from None


def parse_endpoint(text: str, default_port: int) -> tuple[str, int] | None:
    """Parse host, host:port or [address]:port into (host, port). Return None for any other text."""
    match = re.fullmatch(r"(?P<host>[A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(?::(?P<port>[0-9]{1,5}))?", text)
    if match is None:
        return None
    number = int(match["port"]) if match["port"] else default_port
    return (match["host"].strip("[]"), number) if number <= 65535 else None


def parse_host(text: str) -> str:
    """Validate a host name or IP address, and return it without IPv6 brackets."""
    plain = text.strip()
    if not re.fullmatch(r"[A-Za-z0-9._-]+|[0-9A-Fa-f:.]+|\[[0-9A-Fa-f:.]+\]", plain):
        raise ValueError("a host name or an address")
    return plain.strip("[]")


Parser = Callable[[str], object]
