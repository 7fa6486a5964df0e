"""sparkd's handshakes and ciphers reproduce the exchanges that were recorded with real Spark processes."""

from __future__ import annotations

import base64
import hashlib
import json
import re
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from sparkd.rpc.spark import auth_engine, ciphers, frames, sasl
from sparkd.rpc.spark.ciphers import PLAIN_BYTES, RECORD_LIMIT, SEGMENT_BYTES, GcmCipher
from sparkd.rpc.spark.frames import AuthError, FrameError
from sparkd.rpc.spark.handshake import ClientHandshake, ServerHandshake
from sparkd.settings import SparkAuth

FIXTURES = Path(__file__).parents[1] / "fixtures" / "spark-auth"
KEY = bytes(range(16))


def named(pattern: str) -> list[str]:
    names = sorted(path.name for path in FIXTURES.glob(pattern))
    assert names
    return names


class Recording:
    def __init__(self, name: str) -> None:
        self.fields: dict[str, Any] = json.loads((FIXTURES / name).read_text())
        if "cipher" in self.fields:
            cipher = "gcm" if "GCM" in self.fields["cipher"] else "ctr"
            self.auth = SparkAuth(self.fields["secret"], cipher, int(self.fields["authEngineVersion"]))  # type: ignore[arg-type]

    def __getitem__(self, name: str) -> bytes:
        return bytes.fromhex(self.fields[name])

    def replay_key(self, monkeypatch: pytest.MonkeyPatch, message: str) -> None:
        """Make the key exchange use the private key, salt and nonce of the Python side's recorded message."""
        _, salt, box = frames.parse_handshake(self[message], frames.AUTH_ENGINE, 3)
        replay(monkeypatch, auth_engine, self["python_private_key"], salt, box[:12])


def replay(monkeypatch: pytest.MonkeyPatch, module: object, *values: bytes) -> None:
    """Make a module's os.urandom return these values in order."""
    remaining = iter(values)
    monkeypatch.setattr(module, "os", SimpleNamespace(urandom=lambda _: next(remaining)))


def client_of(recording: Recording, monkeypatch: pytest.MonkeyPatch) -> ciphers.Cipher:
    recording.replay_key(monkeypatch, "challenge")
    client = ClientHandshake(recording.auth)
    assert client.take_outgoing_bytes() == frames.encode_request_frame(1, recording["challenge"])
    client.receive(frames.encode_response_frame(1, recording["response"]))
    assert client.done and client.cipher is not None
    return client.cipher


@pytest.mark.parametrize("name", named("*-python-client.json"))
def test_client_reproduces_the_recorded_bytes(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    recording = Recording(name)
    cipher, wire = client_of(recording, monkeypatch), recording["client_wire"]
    salt_end = 9 + len(recording["key"])
    replay(monkeypatch, ciphers, wire[9:salt_end], wire[salt_end : salt_end + 7])
    assert cipher.encrypt(recording["client_plain"]) == wire
    assert b"".join(cipher.decrypt(bytes([byte])) for byte in recording["server_wire"]) == recording["server_plain"]
    assert not cipher.pending


@pytest.mark.parametrize("step", [1, 1000])
@pytest.mark.parametrize("name", named("*-python-server.json"))
def test_server_accepts_a_recorded_driver(name: str, step: int, monkeypatch: pytest.MonkeyPatch) -> None:
    recording = Recording(name)
    recording.replay_key(monkeypatch, "response")
    server = ServerHandshake(recording.auth)
    server.receive(frames.encode_request_frame(7, recording["challenge"]))
    assert server.take_outgoing_bytes() == frames.encode_response_frame(7, recording["response"]) and not server.done
    wire = recording["client_wire"]
    while not server.done:
        assert wire
        server.receive(wire[:step])
        wire = wire[step:]
    assert server.cipher is not None and server.plaintext + server.cipher.decrypt(wire) == recording["client_plain"]


@pytest.mark.parametrize("name", named("*-python-server.json"))
def test_a_replayed_connection_is_rejected(name: str) -> None:
    recording = Recording(name)
    server = ServerHandshake(recording.auth)
    with pytest.raises(FrameError, match="key"):
        server.receive(frames.encode_request_frame(7, recording["challenge"]) + recording["client_wire"])
    assert not server.done


def test_a_record_of_two_segments_matches_spark(monkeypatch: pytest.MonkeyPatch) -> None:
    recording = Recording("4.3.0-gcm-v2-segments.json")
    cipher, wire = client_of(recording, monkeypatch), recording["server_wire"]
    plain = cipher.decrypt(wire)
    assert hashlib.sha256(plain).hexdigest() == recording.fields["server_plain_sha256"]
    replay(monkeypatch, ciphers, wire[9:25], wire[25:32])
    assert cipher.encrypt(plain) == wire


@pytest.mark.parametrize("size", [1, PLAIN_BYTES - 1, PLAIN_BYTES, PLAIN_BYTES + 1, 2 * PLAIN_BYTES, frames.FRAME_LIMIT])
def test_gcm_round_trip_at_segment_boundaries(size: int) -> None:
    frame = b"\x01" * size
    assert GcmCipher(KEY).decrypt(GcmCipher(KEY).encrypt(frame) + GcmCipher(KEY).encrypt(b"next")) == frame + b"next"


def test_gcm_detects_any_modified_byte() -> None:
    wire = GcmCipher(KEY).encrypt(b"a frame")
    for at in range(len(wire)):
        with pytest.raises(FrameError):
            GcmCipher(KEY).decrypt(wire[:at] + bytes([wire[at] ^ 1]) + wire[at + 1 :] + bytes(SEGMENT_BYTES))


def test_gcm_buffers_at_most_one_segment_of_a_forged_record() -> None:
    cipher = GcmCipher(KEY)
    assert not cipher.decrypt(RECORD_LIMIT.to_bytes(8, "big") + b"\x18" + bytes(23 + SEGMENT_BYTES - 1))
    with pytest.raises(FrameError, match="corrupt"):
        cipher.decrypt(b"\0")
    with pytest.raises(FrameError, match="limit"):
        GcmCipher(KEY).decrypt((RECORD_LIMIT + 1).to_bytes(8, "big") + b"\x18")


def nonce_of(text: str, name: str) -> bytes:
    match = re.search(rf'\b{name}="([^"]*)"', text)
    assert match
    return base64.b64decode(match[1])


@pytest.mark.parametrize("name", named("*-sasl.json"))
def test_sasl_client_reproduces_the_recorded_tokens(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    recording = Recording(name)
    fields = recording.fields
    replay(monkeypatch, sasl, nonce_of(fields["answer"], "cnonce"))
    client = ClientHandshake(SparkAuth(fields["secret"], "sasl"))
    assert client.take_outgoing_bytes() == frames.encode_request_frame(1, recording["first"])
    client.receive(frames.encode_response_frame(1, fields["challenge"].encode()))
    assert client.take_outgoing_bytes().endswith(fields["answer"].encode()) and not client.done
    client.receive(frames.encode_response_frame(2, fields["confirmation"].encode()))
    assert client.done and client.cipher is None


@pytest.mark.parametrize("name", named("*-sasl.json"))
def test_sasl_server_confirms_only_an_answer_to_its_own_challenge(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    fields = Recording(name).fields
    with pytest.raises(AuthError):
        sasl.Server(fields["secret"]).verify_client_answer(fields["answer"].encode())
    replay(monkeypatch, sasl, nonce_of(fields["challenge"], "nonce"))
    assert sasl.Server(fields["secret"]).verify_client_answer(fields["answer"].encode()) == fields["confirmation"].encode()


def test_sasl_client_rejects_a_server_without_the_secret() -> None:
    fields = Recording("3.5.9-sasl.json").fields
    client = sasl.Client("another secret", "app")
    client.answer_challenge(fields["challenge"].encode())
    with pytest.raises(AuthError):
        client.verify_server_confirmation(fields["confirmation"].encode())
