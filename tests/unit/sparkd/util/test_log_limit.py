"""The rate limit for log lines."""

import asyncio

from sparkd.util import log_limit
from sparkd.util.log_limit import LINE_LIMIT, PERIOD_S, LogLimit


def test_the_next_period_reports_the_suppressed_lines_and_admits_again():
    now, reports = [0.0], []
    limit = LogLimit("test", reports.append, lambda: now[0])
    assert sum(limit.allow_log_line() for _ in range(LINE_LIMIT + 7)) == LINE_LIMIT
    assert reports == []
    now[0] = PERIOD_S
    assert limit.allow_log_line()
    assert reports == [7]


def test_the_count_is_reported_without_a_further_line(monkeypatch):
    monkeypatch.setattr(log_limit, "PERIOD_S", 0.01)

    async def flood():
        reported = asyncio.get_running_loop().create_future()
        limit = LogLimit("test", reported.set_result, lambda: 0.0)
        for _ in range(LINE_LIMIT + 3):
            limit.allow_log_line()
        return await reported

    assert asyncio.run(flood()) == 3
