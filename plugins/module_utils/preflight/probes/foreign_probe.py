"""Inspect a host for software that this project did not install."""

from __future__ import annotations

from dataclasses import asdict, replace
from typing import cast

from ...ownership.host import Host
from ...ownership.survey import UNITS, Survey
from ...ownership.takeover import replaceable_conflicts
from ..schema.facts import ForeignConflict, ForeignFacts
from ..schema.request import ForeignRequest


def probe_foreign_software(request: ForeignRequest, host: Host | None = None) -> ForeignFacts:
    """Return the conflicts, this project's units and accounts, and whether the role takeover must run (``pending``)."""
    if "spark" not in request and "zookeeper" not in request:
        return {}
    survey = Survey(host or Host(), request)
    return {
        # Return only the first path of each conflict. A data directory may have thousands of entries, which the controller does not need.
        "conflicts": [cast(ForeignConflict, asdict(replace(item, paths=item.paths[:1]))) for item in survey.conflicts],
        "units": [unit for unit in UNITS if survey.owns_unit(unit)],
        "accounts": survey.project_accounts(),
        "pending": survey.claimed != survey.stored or bool(request["replace"] and replaceable_conflicts(survey)),
    }
