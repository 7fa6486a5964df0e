"""Selects the seeds of a simulation."""

import os

from support.random_budget import scale_to_budget


def seeds_of(variable, full_count):
    """Return the seeds that an environment variable lists with commas, or that number of seeds, starting at SPARKD_FIRST_SEED."""
    setting = os.environ.get(variable, "")
    if "," in setting:
        return [int(item) for item in setting.split(",") if item]
    first = int(os.environ.get("SPARKD_FIRST_SEED", "0"))
    count = int(setting) if setting else scale_to_budget(full_count)
    return list(range(first, first + count))
