"""The clock by which other tests judge timeouts: one that stood still would let them all pass."""

import sys
import time

import waited


def test_a_pause_counts_and_work_does_not():
    wall, began, cpu = time.monotonic(), waited.clock(), time.thread_time()
    time.sleep(0.4)
    while time.thread_time() - cpu < 0.2:
        pass
    assert 0.2 < waited.clock() - began < time.monotonic() - wall - 0.1


def test_a_programs_pause_counts_and_its_work_does_not():
    wall = time.monotonic()
    program = "import sys, time\ntime.sleep(0.4)\nwhile time.thread_time() < 0.2: pass\nsys.exit('said')"
    code, said, waited_s = waited.run([sys.executable, "-c", program], 60)
    assert (code, said) == (1, "said\n")
    assert 0.2 < waited_s < time.monotonic() - wall - 0.1
