"""The thresholds for low disk space. No I/O.

A large disk that fills up passes them in this order:
  shuffle_cleanup_threshold  A worker deletes shuffle files that Spark can compute again.
  (see health.py)            Health checks and alerts report the disk, because the remaining files are in use, or are logs and outputs.
  output_cleanup_threshold   A worker deletes the outputs and then the logs of finished jobs.
  (see settings.py)          A master rejects uploads.
"""

from __future__ import annotations

from typing import NamedTuple


class Space(NamedTuple):
    """An amount of disk space."""

    size: int
    inodes: int

    def is_at_least(self, other: Space) -> bool:
        """Return whether both numbers are at least those of `other`."""
        return self.size >= other.size and self.inodes >= other.inodes


#: These fractions are the free part of a disk.
EARLY_FRACTION = 0.2
RESERVE_FRACTION = 0.05
#: By default, a master on the same disk needs 2.5 GiB to accept the largest upload. The rest is for ZooKeeper and a starting job.
EARLY_BYTES = 4 << 30
#: The upper limit of `output_cleanup_threshold`.
RESERVE = Space(1 << 30, 50_000)
#: A worker gets no work if its work directory or all its scratch directories have fewer free bytes.
FREE_BYTES = 16 << 20
#: The free space with which an excluded worker gets work again.
MINIMUM = Space(2 * FREE_BYTES, 100)


def shuffle_cleanup_threshold(total: Space) -> Space:
    """Return the free space below which a worker deletes files that Spark can compute again."""
    size = max(int(total.size * EARLY_FRACTION), min(EARLY_BYTES, total.size // 2))
    return Space(size, int(total.inodes * EARLY_FRACTION))


def output_cleanup_threshold(total: Space) -> Space:
    """Return the free space below which a worker deletes outputs and logs."""
    return Space(
        max(MINIMUM.size, min(RESERVE.size, int(total.size * RESERVE_FRACTION))),
        max(MINIMUM.inodes, min(RESERVE.inodes, int(total.inodes * RESERVE_FRACTION))),
    )
