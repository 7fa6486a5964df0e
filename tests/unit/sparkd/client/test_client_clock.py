"""A client that signs its own tokens reports a clock that is behind the master's."""

from __future__ import annotations

import time
from pathlib import Path

import pytest
from support.daemons.cli_masters import Masters

from sparkd import cli
from sparkd.client import rest
from sparkd.client.rest import Token

KEY = bytes(32)


@pytest.mark.parametrize("command", ["list", "state"])
def test_expired_fresh_token_is_reported_as_clock_skew(
    command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    header, file = Token.header, tmp_path / "credential"
    monkeypatch.setattr(rest.Token, "header", lambda self: header(self, time.time() - 900))
    file.touch(0o600)
    expired = Token(key=KEY).header()["Authorization"].removeprefix("Bearer ")
    with Masters(1, open_to_all=False, token_key=KEY, allowed=()) as masters:
        for credential, is_key in (("A" * 43, True), (expired, False)):
            file.write_text(credential)
            assert cli.run([command, "--masters", masters.text, "--token-file", str(file)]) == 1
            output = "".join(capsys.readouterr())
            assert ("behind the master's" in output, "it has expired" in output) == (is_key, not is_key)
            assert not (is_key and "--token-file" in output)
