"""Tests the web UI's forms on a master that is not the leader, or that loses leadership during the request."""

from __future__ import annotations

import pytest
from support.daemons.http_fakes import FakeMaster, serving

from sparkd.core.states import MasterStatus


@pytest.mark.parametrize("path", ["/driver/kill/", "/app/kill/", "/workers/kill/"])
@pytest.mark.parametrize("interrupted", [False, True])
async def test_forms_report_no_action_only_if_the_outcome_is_certain(path: str, interrupted: bool) -> None:
    async with serving(FakeMaster(deposed_meanwhile=True) if interrupted else FakeMaster(reported_status=MasterStatus.STANDBY)) as client:
        reply = await client.web(path, "POST", data={"id": "x", "terminate": "true", "host": "w1"})
        assert reply.status == 503
        assert (b"may have taken effect" in reply.body, b"No action was taken" in reply.body) == (interrupted, not interrupted)
