"""Plan the steps of a rotation of the cluster secret, and decide when the next step is safe. No I/O.

The hosts' files hold the whole state of a rotation, so any later run continues an interrupted rotation.

  step     cluster.secret   accepted secrets   history
  accept   old              old, new           ends with the old secret
  send     new              old, new           ends with the new secret
  retire   new              none               marks the old secret as retired
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ...sparkd.core.cluster_secrets import SEPARATOR, Stage

VERBS = {Stage.ACCEPTS: "accept the new secret", Stage.SENDS: "send the new secret", Stage.COMPLETE: "reject the old secret"}


@dataclass(frozen=True)
class Step:
    """The secret that the daemons send, and the secrets that they accept during a rotation. The last accepted secret is the newest."""

    sent: str
    accepted: tuple[str, ...] = ()


def _accepted_secrets(secrets: Mapping[str, str]) -> list[str]:
    values = [value.strip() for value in secrets.get("cluster_accepted", "").split(SEPARATOR)]
    # Stored by 0.6.0 or earlier: a new cluster secret beside the list of an earlier rotation.
    return values if secrets["cluster"] in values else []


def plan_steps(known: Sequence[Mapping[str, str]], requested: str, substitute: str = "") -> list[Step]:
    """Return one step if the cluster secret stays the same, and otherwise the three steps of a rotation.

    `known` has the hosts' secrets without outdated values, and at least one cluster secret. `requested` is the secret from the inventory or
    a generated replacement, or an empty string. `substitute` is the new secret of a rotation that has begun, in case no master has it.
    """
    current_hosts = [secrets for secrets in known if secrets.get("cluster")]
    sent = current_hosts[0]["cluster"]
    lists = [_accepted_secrets(secrets) for secrets in current_hosts]
    # A secret that any master has stopped accepting is no longer sent, and must not become valid again.
    in_use = [value for value in lists[0] if all(value in accepted for accepted in lists)]
    pending = [accepted[-1] for accepted in lists if accepted]
    newest = requested.strip() or (pending[0] if pending else substitute or sent)
    older = [value for value in dict.fromkeys([*in_use, sent]) if value != newest]
    if not older:
        return [Step(newest)]
    accepted = (*older, newest)
    return [Step(sent, accepted), Step(newest, accepted), Step(newest)]


def describe_rotation_blockers(reports: Mapping[str, Mapping[str, Any] | None], version: int, stage: Stage) -> list[str]:
    """Return the reasons why the connected daemons have not all reached a stage for the secret with this version.

    `reports` has the rotation report of each master that responded, by endpoint. The report is None if the response was an error.
    """
    current = [report for report in reports.values() if report is not None]
    leader = next((report for report in current if report["leads"]), None)
    masters = [endpoint for endpoint, report in reports.items() if not _has_reached_rotation_stage(report, version, stage)]
    reasons = [f"the master at {endpoint} does not {VERBS[stage]}" for endpoint in masters]
    if leader is None:
        return reasons or ["no master is the leader"]
    responding = {report["url"] for report in current}
    if len(current) == len(reports):  # A master without a report may be in the election, and is already listed.
        reasons += [f"the master {url} is in the election, but did not respond" for url in leader["masters"] if url not in responding]
    # The masters enforce the retirement, so the last stage needs no confirmation from the workers.
    if stage is not Stage.COMPLETE and leader["version"] == version:
        hosts = sorted({worker["host"] for worker in leader["workers"] if Stage[worker["stage"]] < stage})
        reasons += [f"the worker on {host} does not {VERBS[stage]}" for host in hosts]
    return reasons


def _has_reached_rotation_stage(report: Mapping[str, Any] | None, version: int, stage: Stage) -> bool:
    if report is None:
        return False
    # A master that missed an earlier rotation is outside the election, so this rotation cannot harm it.
    return bool(report["retired"] or (report["version"] == version and Stage[report["stage"]] >= stage))
