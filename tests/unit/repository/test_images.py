"""Check that the manual's images are neither blank nor large, and that its diagrams match the code."""

import re
import struct
import zlib
from pathlib import Path

import pytest
import yaml
from support.project import ROOT

from sparkd.core.states import DriverState

IMAGES = sorted((ROOT / "docs/images").glob("*.png"))


def is_blank(png: bytes) -> bool:
    """Return whether a PNG has almost no content. Blank screenshots compress to 0.005 bytes per pixel, and real ones to 0.05."""
    width, height = struct.unpack_from(">II", png, 16)
    data, offset = b"", 8
    while offset < len(png):
        length, kind = struct.unpack_from(">I4s", png, offset)
        data += png[offset + 8 : offset + 8 + length] if kind == b"IDAT" else b""
        offset += length + 12
    return len(zlib.compress(zlib.decompress(data))) < 0.02 * width * height


@pytest.mark.parametrize("image", IMAGES, ids=lambda image: image.name)
def test_image_is_small_and_not_blank(image: Path) -> None:
    assert not is_blank(image.read_bytes()), "run `make screenshots`"
    assert image.stat().st_size < 200_000


def test_a_white_image_is_detected() -> None:
    rows = (b"\0" + b"\xff" * 3 * 400) * 300
    chunks = [b"IHDR" + struct.pack(">IIBBBBB", 400, 300, 8, 2, 0, 0, 0), b"IDAT" + zlib.compress(rows, 0), b"IEND"]
    body = b"".join(struct.pack(">I", len(chunk) - 4) + chunk + struct.pack(">I", zlib.crc32(chunk)) for chunk in chunks)
    assert IMAGES and is_blank(b"\x89PNG\r\n\x1a\n" + body)


def labels(diagram: str) -> list[str]:
    return re.findall(r">([^<]+)</text>", (ROOT / "docs/images" / diagram).read_text())


def test_the_state_diagram_has_every_driver_state() -> None:
    assert {label for label in labels("driver-states.svg") if label.isupper()} == set(DriverState)


def test_the_connection_diagram_has_the_default_ports() -> None:
    defaults = yaml.safe_load((ROOT / "roles/cluster/defaults/main.yml").read_text())
    variables = re.findall(r"(?m)^\| \d+ \| `(\w+_port)`", (ROOT / "docs/architecture.md").read_text())
    drawn = re.findall(r"\d+", " ".join(labels("connections.svg")))
    assert variables
    assert [name for name in variables if str(defaults[name]) not in drawn] == []
