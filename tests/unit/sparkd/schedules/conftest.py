import contextlib

import pytest
from support.daemons.schedule_world import World


@pytest.fixture
def stopped_world(tmp_path, monkeypatch):
    """A cluster whose settings a test can change before it starts the first master."""
    with contextlib.closing(World(tmp_path, monkeypatch)) as world:
        yield world


@pytest.fixture
def world(stopped_world):
    stopped_world.start()
    return stopped_world
