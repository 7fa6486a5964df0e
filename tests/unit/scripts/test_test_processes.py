"""Tests of scripts/test-processes."""

import os
import subprocess
import sys

import pytest
from support.project import ROOT, script

processes = script("test-processes")


@pytest.mark.parametrize(
    ("cores", "memory_gib", "expected"),
    [
        (2, 4, {"python": 3, "cpu-bound": 2, "lease": 5, "spark": 3, "mixed": 1}),
        (12, 64, {"python": 12, "cpu-bound": 12, "lease": 6, "spark": 6, "mixed": 3}),
        (64, 16, {"python": 16, "cpu-bound": 16, "lease": 8, "spark": 4, "mixed": 4}),
        (128, 512, {"python": 32, "cpu-bound": 32, "lease": 8, "spark": 16, "mixed": 4}),
    ],
)
def test_the_count_follows_the_cores_and_the_memory(cores, memory_gib, expected):
    counts = {name: processes.choose_test_process_count(kind, cores, memory_gib * processes.GIB) for name, kind in processes.KINDS.items()}
    assert counts == expected


@pytest.mark.parametrize(("value", "code", "output"), [("40", 0, "40\n"), ("1", 0, "0\n"), ("many", 2, "")])
def test_a_variable_overrides_the_count(value, code, output):
    command = [sys.executable, ROOT / "scripts/test-processes", "spark"]
    done = subprocess.run(command, env=os.environ | {"TEST_PROCESSES": value}, capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (code, output)
