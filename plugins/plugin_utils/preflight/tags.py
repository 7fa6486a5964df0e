"""Validate the options --tags and --skip-tags. No I/O."""

from collections.abc import Collection, Iterator

from .model import Inventory, Problem

ZOOKEEPER_TAGS = ("zookeeper_install", "zookeeper_configure", "zookeeper_run")
#: These tags need the ensemble's state. The task that reads the state has all ZOOKEEPER_TAGS, so skipping any tag skips that task.
DEPENDENT_TAGS = ("zookeeper_configure", "zookeeper_run")


def skipped_tag_problems(
    inventory: Inventory, hosts: Collection[str], run_tags: Collection[str], skip_tags: Collection[str]
) -> Iterator[Problem]:
    """Reject a run that skips only a part of the role zookeeper. `hosts` are the hosts that --limit includes."""
    skipped = [tag for tag in ZOOKEEPER_TAGS if tag in skip_tags]
    selected = [tag for tag in DEPENDENT_TAGS if tag in run_tags or "all" in run_tags or "tagged" in run_tags]
    remaining = [tag for tag in selected if tag not in skip_tags]
    if skipped and remaining and any(host in hosts for host in inventory.zookeeper_hosts()):
        yield Problem(
            (),
            "--skip-tags",
            ",".join(skipped),
            f"This also skips the validation of the ensemble, which is required for {' and '.join(remaining)}.",
            f"to leave ZooKeeper unchanged, use --skip-tags {','.join(ZOOKEEPER_TAGS)}.",
        )
