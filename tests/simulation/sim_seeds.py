"""Selects the seeds of a simulation."""

import os


def seeds_of(variable, default):
    """Return the seeds that an environment variable lists with commas, or that number of seeds, starting at SPARKD_FIRST_SEED."""
    given, first = os.environ.get(variable, ""), int(os.environ.get("SPARKD_FIRST_SEED", "0"))
    return [int(item) for item in given.split(",") if item] if "," in given else list(range(first, first + int(given or default)))
