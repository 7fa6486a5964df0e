"""The number of cases that random tests generate.

By default, a random test runs a tenth of its cases, and always the same ones. `make gate-tests` sets FULL_RANDOM_TESTS=1 to run all.
"""

import math
import os

IS_FULL = os.environ.get("FULL_RANDOM_TESTS") == "1"
SMALL_BUDGET_DIVISOR = 10


def scale_to_budget(full_count: int) -> int:
    """Return the number of examples or seeds for a test that has `full_count` of them in the release gate."""
    return full_count if IS_FULL else math.ceil(full_count / SMALL_BUDGET_DIVISOR)
