"""The attempt that `sparkd fetch` selects determines its exit code."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace

import pytest

from sparkd import cli
from sparkd.commands import fetch
from sparkd.commands.common import Failure
from sparkd.commands.submit.results import Results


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


def test_a_second_fetch_of_a_failed_job_does_not_advise_overwrite(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "out").write_text("half")
    client = SimpleNamespace(driver=lambda driver_id: {"id": driver_id, "state": "FAILED", "attempt": 1})
    monkeypatch.setattr(fetch, "create_client", lambda _: client)
    assert cli.run(["fetch", "driver-1", "out", "--to", str(tmp_path)]) == 2
    error = capsys.readouterr().err
    assert "--to NEW_DIRECTORY" in error and "--overwrite" not in error


def test_an_incomplete_output_fails_the_submission(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fetch, "download_files", lambda *_: False)
    options = SimpleNamespace(output=["out"], overwrite=False, follow=False, wait=True, directory_to_upload=str(tmp_path), py="", jar="")
    with pytest.raises(Failure, match="the copy of out is incomplete"):
        Results(options).fetch_and_report_results(None, {"id": "driver-1", "state": "FINISHED"})
