"""The attempt that `sparkd fetch` selects determines its exit code."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace

import pytest

from sparkd import cli
from sparkd.commands import fetch


@pytest.mark.parametrize(("attempt", "code"), [([], 0), (["--attempt", "2"], 0), (["--attempt", "1"], 1)])
@pytest.mark.parametrize("overwrite", [[], ["--overwrite"]])
def test_only_the_successful_attempt_of_a_finished_job_is_complete(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, attempt: list[str], code: int, overwrite: list[str]
) -> None:
    downloads = []
    client = SimpleNamespace(driver=lambda driver_id: {"id": driver_id, "state": "FINISHED", "attempt": 2})
    monkeypatch.setattr(fetch, "create_client", lambda _: client)
    monkeypatch.setattr(fetch, "download_files", lambda *arguments: downloads.append(arguments) or True)
    assert cli.run(["fetch", "driver-1", "out", "--to", str(tmp_path), *attempt, *overwrite]) == code
    assert len(downloads) == (0 if code and overwrite else 1)
