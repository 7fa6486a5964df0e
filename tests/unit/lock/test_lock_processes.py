"""The lock's processes on the controller."""

import os
import signal
import subprocess
from dataclasses import replace

import pytest
from ansible.errors import AnsibleActionFail

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.lock import processes, watcher
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.lock.rules import Holder, Relation


def holder(pid):
    return Holder("token", "ann", "host", "site.yml", processes.controller_id(), pid, processes.read_process_info(pid).started, 90)


def test_relations_between_processes():
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        parent, child = holder(os.getpid()), holder(process.pid)
        assert processes.lock_holder_process_relation(child, parent) is Relation.ANCESTOR
        assert processes.lock_holder_process_relation(parent, child) is Relation.UNRELATED
        assert processes.lock_holder_process_relation(child, replace(parent, pid_started="earlier")) is Relation.ENDED
        process.stdin.close()
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
        assert processes.lock_holder_process_relation(parent, child) is Relation.ENDED
    assert processes.lock_holder_process_relation(parent, child) is Relation.ENDED
    assert processes.lock_holder_process_relation(parent, replace(child, controller_id="other")) is Relation.UNRELATED


def test_a_controller_without_proc_uses_ps(monkeypatch):
    monkeypatch.setattr(processes, "HAS_PROC", False)
    assert processes.read_process_info(os.getpid()).parent == os.getppid()
    assert processes.is_holder_running(holder(os.getpid()))


def test_a_hanging_call_does_not_delay_other_results():
    results = processes.run_in_parallel({"hangs": signal.pause, "fails": lambda: 1 / 0, "works": lambda: "ok"}, 600, lambda: False)
    assert dict([next(results), next(results)]) == {"fails": "division by zero", "works": "ok"}
    results.close()


def test_a_hanging_call_times_out():
    assert dict(processes.run_in_parallel({"hangs": signal.pause}, 0, lambda: False)) == {"hangs": "no response within 0 s"}


def test_a_restart_needs_a_recent_renewal(monkeypatch, tmp_path):
    monkeypatch.setattr(watcher.constants, "DEFAULT_LOCAL_TMP", str(tmp_path))
    monkeypatch.setattr(watcher, "COMMAND_TIMEOUT_S", 0)
    monkeypatch.setattr(processes, "boot_clock_s", lambda: 1000)
    write_status = watcher.Watcher(holder(os.getpid()), {})._write_status
    assert not watcher.confirm_lock_is_held()
    write_status(990)
    assert watcher.confirm_lock_is_held()
    write_status(900)
    with pytest.raises(AnsibleActionFail, match="last renewed 100 s ago"):
        watcher.confirm_lock_is_held()
    write_status(1000, "lost to bob")
    with pytest.raises(AnsibleActionFail, match="lost to bob"):
        watcher.confirm_lock_is_held()
