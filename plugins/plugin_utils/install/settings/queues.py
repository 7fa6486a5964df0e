"""Validate the inventory variable spark_queues, and translate the scheduling variables to options of a sparkd master. No I/O."""

from collections.abc import Mapping
from typing import Any

from ....module_utils.option_values import as_bool
from ....module_utils.sparkd.config.queues import NAME, NAME_RULE, PREFIX, SETTINGS, parse_queues
from .key_values import non_default_sparkd_options


def queue_options(
    queues: Mapping[str, Any], grace_s: float | None = None, deadlock_prevention: bool | None = None, delay_s: float | None = None
) -> dict[str, str]:
    """Return the master's properties. Default values are omitted, so that the unit of a cluster without queues does not change."""
    options: dict[str, str] = {}
    for name, settings in queues.items():
        given = {setting: value for setting, value in (settings or {}).items() if value is not None}
        # A queue exists only if at least one property names it.
        for setting, value in (given or {"order": "fifo"}).items():
            flag = as_bool(value) if setting == "preemptible" else None
            options[f"{PREFIX}{name}.{setting}"] = str(value).strip() if flag is None else str(flag).lower()
    grace_s, delay_s = (seconds and round(seconds) for seconds in (grace_s, delay_s))
    more = {"spark_preemption_grace_s": grace_s, "spark_deadlock_prevention": deadlock_prevention, "spark_reservation_delay_s": delay_s}
    return dict(sorted((options | non_default_sparkd_options(more, "master")).items()))


def validate_queues(queues: Mapping[str, Any]) -> list[tuple[str, Any, str]]:
    """Return the errors in spark_queues as (path within the variable, value, explanation)."""
    errors: list[tuple[str, Any, str]] = []
    wellformed = {}
    for name, settings in queues.items():
        if isinstance(name, bool) or name is None:
            errors.append((str(name), name, "YAML did not read this name as text; put the name in quotes"))
        elif not NAME.fullmatch(str(name)):
            errors.append((str(name), name, NAME_RULE))
        elif settings is not None and not isinstance(settings, Mapping):
            errors.append((str(name), settings, "a queue is a mapping of settings, such as {guarantee: 50, maximum: 80}"))
        elif unknown := {setting: value for setting, value in (settings or {}).items() if setting not in SETTINGS}:
            errors += [(f"{name}.{one}", unknown[one], f"no such setting; a queue has {', '.join(SETTINGS)}") for one in unknown]
        else:
            wellformed[name] = settings
    options = queue_options(wellformed)
    _, invalid = parse_queues(options)
    return errors + [(key.removeprefix(PREFIX), options[key], error) for key, error in invalid.items()]
