"""Settings and hooks for all tests."""

from __future__ import annotations

import asyncio
import fcntl
import gc
import inspect
import os
from collections.abc import Generator
from contextlib import AbstractAsyncContextManager, AsyncExitStack, suppress

import pytest
import yaml
from hypothesis import HealthCheck, given, settings, strategies
from support.project import ROOT
from support.random_budget import IS_FULL, scale_to_budget
from yaml.constructor import SafeConstructor

pytest_plugins = ["support.leftovers", "support.other_users", "support.strict_skips"]
# The lab scenarios create containers, so pytest collects them only if the command line names a path in tests/lab.
collect_ignore = ["lab"]

# Ansible's programs would take an installed collection first.
os.environ["ANSIBLE_COLLECTIONS_PATH"] = str(ROOT / "collections")

# The argument specifications tag computed defaults.
SafeConstructor.add_constructor("!unsafe", SafeConstructor.construct_scalar)
# Many tests parse these specifications, and the C parser is much faster.
yaml.SafeLoader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)

# Each pass of the garbage collector looks at thousands of collected tests.
gc.set_threshold(50_000)

# An example's duration depends on the machine's load. Only a run with the full budget outside CI generates new examples.
settings.register_profile(
    "spark-ha",
    max_examples=scale_to_budget(100),
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow],
    derandomize=not IS_FULL or os.environ.get("CI") == "true",
)
settings.load_profile("spark-ha")


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Let one process at a time import a test file, so that only the first process of pytest-xdist compiles it."""
    if not isinstance(collector, pytest.Module):
        return (yield)
    with collector.path.open() as file:
        with suppress(OSError):  # NFS cannot lock a file that is open only for reading.
            fcntl.flock(file, fcntl.LOCK_EX)
        return (yield)


def pytest_collection() -> None:
    """Let Hypothesis register its random generator before gc.freeze().

    Hypothesis warns if the garbage collector finds no reference to the generator, and the collector does not search frozen objects.
    """

    @given(strategies.none())
    def first_example(value: None) -> None:
        pass

    first_example()


def pytest_collection_finish() -> None:
    """Exclude the collected tests from garbage collection."""
    gc.freeze()


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    """Run an `async def` test in a new event loop. Fixtures that are async context managers are entered in that loop."""
    test = pyfuncitem.obj
    if not inspect.iscoroutinefunction(test):
        return None

    async def main() -> None:
        async with AsyncExitStack() as stack:
            arguments = {name: pyfuncitem.funcargs[name] for name in inspect.signature(test).parameters}
            for name, value in arguments.items():
                if isinstance(value, AbstractAsyncContextManager):
                    arguments[name] = await stack.enter_async_context(value)
            await test(**arguments)

    asyncio.run(main())
    return True
