"""The lock protocol with its real shell commands. Each lock host is a file in a temporary directory."""

import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.lock import commands
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.lock.client import (
    Acquired,
    Blocked,
    Inherited,
    LockClient,
    LockLostError,
    Unavailable,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.lock.rules import Holder, Relation


def shell(command):
    return subprocess.run(["sh", "-c", command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout


class Run(LockClient):
    """A client with unreachable hosts, and with a function that is called before one of its steps."""

    def __init__(self, directory, name, down="", expiry_s=3600, relation=Relation.UNRELATED, hosts="abc"):
        self.down, self.steps, self.before = down, 0, {}
        holder = Holder(name, name, "controller", "it's  $a \\n é.yml", "id", 1, "1", expiry_s)
        super().__init__(holder, {host: str(directory / host) for host in hosts}, self.transport, lambda _: relation)

    def transport(self, by_host):
        for host, command in by_host.items():
            self.before.pop(self.steps, lambda: None)()
            self.steps += 1
            yield host, "No route to host" if host in self.down else shell(command)


def files(directory):
    return {path.name: path.read_text().partition(" ")[0] for path in directory.iterdir()}


def test_a_second_run_is_blocked_until_the_release(tmp_path):
    ann, bob = Run(tmp_path, "ann"), Run(tmp_path, "bob")
    assert ann.acquire() == Acquired()
    assert bob.acquire().holder == ann.holder
    bob.release()
    assert ann.renew()
    assert files(tmp_path) == dict.fromkeys("abc", "ann")
    ann.release()
    assert files(tmp_path) == {}
    assert bob.acquire() == Acquired()


@pytest.mark.extra
@pytest.mark.parametrize("down", ["", "a", "b", "ab"])
@pytest.mark.parametrize("step", range(6))
def test_exactly_one_run_wins_wherever_the_other_interrupts(tmp_path, step, down):
    ann, bob, outcomes = Run(tmp_path, "ann"), Run(tmp_path, "bob", down, hosts="cba"), {}
    ann.before[step] = lambda: outcomes.update(bob=bob.acquire())
    outcomes["ann"] = ann.acquire()
    (winner,) = [name for name, outcome in outcomes.items() if outcome == Acquired()]
    assert set(files(tmp_path).values()) == {winner}


def test_exactly_one_of_many_simultaneous_runs_replaces_an_expired_lock(tmp_path):
    Run(tmp_path, "crashed", expiry_s=0).acquire()
    with ThreadPoolExecutor(8) as pool:
        outcomes = list(pool.map(Run.acquire, [Run(tmp_path, f"run{number}") for number in range(8)]))
    assert sorted(type(outcome).__name__ for outcome in outcomes) == ["Acquired"] + ["Blocked"] * 7


def test_a_host_that_comes_back_is_locked_at_the_next_renewal(tmp_path):
    ann = Run(tmp_path, "ann", down="a")
    assert ann.acquire() == Acquired()
    assert ann.errors == {"a": "No route to host"}
    assert isinstance(Run(tmp_path, "bob").acquire(), Blocked)
    ann.down = "abc"
    assert not ann.renew()
    ann.down = ""
    (tmp_path / "b").unlink()
    assert ann.renew()
    assert files(tmp_path) == dict.fromkeys("abc", "ann")


def test_the_lock_needs_one_usable_host(tmp_path):
    assert Run(tmp_path, "ann", down="abc").acquire() == Unavailable()
    assert Run(tmp_path / "missing", "ann").acquire() == Unavailable()


@pytest.mark.parametrize(("expiry_s", "force"), [(0, False), (3600, True)], ids=["expired", "broken"])
def test_a_run_detects_that_its_lock_was_taken(tmp_path, expiry_s, force):
    ann, bob = Run(tmp_path, "ann", expiry_s=expiry_s), Run(tmp_path, "bob")
    ann.acquire()
    assert bob.acquire(force) == Acquired(ann.holder if force else None)
    with pytest.raises(LockLostError, match="held by bob"):
        ann.renew()
    shell(commands.build_remove_command(str(tmp_path / "a"), ann.holder))
    assert files(tmp_path) == dict.fromkeys("abc", "bob")
    bob.release()
    with pytest.raises(LockLostError, match="removed"):
        ann.renew()
    assert files(tmp_path) == {}


def test_an_expired_lock_that_no_run_took_is_renewed(tmp_path):
    ann = Run(tmp_path, "ann", expiry_s=0)
    ann.acquire()
    assert ann.renew()


def test_a_nested_run_uses_the_lock_and_does_not_release_it(tmp_path):
    Run(tmp_path, "ann").acquire()
    nested = Run(tmp_path, "nested", relation=Relation.ANCESTOR)
    assert nested.acquire(force=True) == Inherited()
    nested.release()
    assert files(tmp_path) == dict.fromkeys("abc", "ann")


@pytest.mark.extra
@pytest.mark.parametrize("step", range(6))
def test_the_next_run_succeeds_wherever_the_previous_release_interrupts(tmp_path, step):
    ann, following = Run(tmp_path, "ann"), Run(tmp_path, "next", relation=Relation.ENDED)
    ann.acquire()
    following.before[step] = ann.release
    assert following.acquire() == Acquired()
    assert files(tmp_path) == dict.fromkeys("abc", "next")


@pytest.mark.parametrize("content", ["", "\0\0\0", "token boot 1.0 {", 'token boot 1.0 {"pid": 1}', "token boot 1.0 []"])
def test_a_damaged_file_is_replaced(tmp_path, content):
    (tmp_path / "a").write_text(content)
    assert Run(tmp_path, "ann", hosts="a").acquire() == Acquired()


def test_terminal_line_endings_and_login_messages_are_ignored(tmp_path):
    ann = Run(tmp_path, "ann")
    ann.acquire()
    output = "Welcome to host a, which has a long banner" + shell(commands.build_read_command(str(tmp_path / "a"))).replace("\n", "\r\n")
    assert commands.parse_host_state(output).record.holder == ann.holder
