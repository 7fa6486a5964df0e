"""Decide which installed versions may be removed. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Plan:
    """The obsolete versions to remove, and those to keep for now. ``spared`` maps each kept version to the processes that use it."""

    remove: tuple[str, ...]
    spared: Mapping[str, Sequence[str]]
    #: The obsolete versions that are kept because they contain mount points, each with these mount points.
    mounted: Mapping[str, Sequence[str]] = field(default_factory=dict)


def plan_removal(newest_first: Sequence[str], wanted: Collection[str], keep: int, in_use: Mapping[str, Sequence[str]]) -> Plan:
    """Return which installed versions to remove and which to spare.

    ``wanted`` has the configured versions, and ``keep`` is the number of other versions to keep. ``in_use`` maps versions to processes.
    """
    superfluous = [name for name in newest_first if name not in wanted][keep:]
    return Plan(
        remove=tuple(name for name in superfluous if not in_use.get(name)),
        spared={name: in_use[name] for name in superfluous if in_use.get(name)},
    )


def version_in_use_warning(directory: str, who: Sequence[str], variable: str) -> str:
    """Return the warning for an obsolete version that is kept because processes still use it."""
    more = f" and {len(who) - 3} more" if len(who) > 3 else ""
    return (
        f"{directory} is kept despite {variable}, because it is still used by {', '.join(who[:3])}{more}. "
        "Run the playbook site after these processes have exited to remove it."
    )
