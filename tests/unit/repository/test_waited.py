"""The clock by which other tests judge timeouts: one that stood still would let them all pass."""

import sys
import time

import waited

#: Four processes on one CPU, each of which needs 0.2 s of it.
CROWDED = """
import os, sys, time
os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
first = all([os.fork(), os.fork()])
while time.thread_time() < 0.2:
    pass
sys.exit("said" if first else 0)
"""


def test_pauses_and_work_count():
    began, cpu = waited.clock(), time.thread_time()
    time.sleep(0.2)
    while time.thread_time() - cpu < 0.2:
        pass
    assert waited.clock() - began > 0.3


def test_the_queue_for_a_cpu_does_not():
    wall = time.monotonic()
    code, output, waited_s = waited.run([sys.executable, "-S", "-c", CROWDED], 60)
    assert (code, output) == (1, "said\n")
    assert 0.15 < waited_s < time.monotonic() - wall - 0.1
