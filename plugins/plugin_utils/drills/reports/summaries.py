"""Summarize the results of several drill runs and of the final cleanup. No I/O."""

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ....module_utils.formatting import to_single_line
from ..checks.evaluation import evaluate_medians
from ..thresholds import BoundsError

SKIPPED, PASSED = "skipped", "passed"
#: The maximum length of a failure reason in a summary. The report has the full text.
WHY_LETTERS = 300


@dataclass(frozen=True)
class Result:
    """The outcome of one drill run. `why` is a one-line failure reason, and `file` is the report path. Both can be empty."""

    drill: str
    verdict: str
    why: str = ""
    file: str = ""

    @property
    def is_passed_or_skipped(self) -> bool:
        """Whether the run passed or was skipped."""
        return self.verdict in (PASSED, SKIPPED)


def parse_run_results(listed: Sequence[Mapping[str, Any]]) -> list[Result]:
    """Convert dicts to Results. A run without a verdict counts as aborted."""
    return [
        Result(
            str(one.get("drill", "")),
            str(one.get("verdict", "aborted")),
            to_single_line(one.get("why", "" if "verdict" in one else "the run produced no result")),
            str(one.get("file", "")),
        )
        for one in listed
    ]


def drill_failure_message(drill: str, outcomes: Sequence[Result]) -> str:
    """Return why a drill failed, or an empty string if all of its runs passed. A drill without runs counts as failed."""
    bad = [one for one in outcomes if not one.is_passed_or_skipped]
    if not outcomes:
        return f"{drill}: nothing was run"
    if not bad:
        return ""
    which = f"{len(bad)} of {len(outcomes)} runs did not pass, the first: " if len(outcomes) > 1 else ""
    first = bad[0]
    why = first.why if len(first.why) <= WHY_LETTERS else f"{first.why[:WHY_LETTERS]} ..."
    return f"{drill}: {which}{first.verdict.upper()}: {why}{f' (report: {first.file})' if first.file else ''}"


def describe_exceeded_medians(outcomes: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return a message for each median that exceeds its threshold. The reports may belong to several drills."""
    runs: dict[tuple[str, str], list[Mapping[str, Any]]] = {}
    for report in outcomes:
        runs.setdefault((str(report["drill"]), str(report["daemons"])), []).append(report)
    found = []
    for (drill, _daemons), mine in runs.items():
        try:
            found += [f"{drill}: {to_single_line(check.text)}: {check.why}" for check in evaluate_medians(mine) if not check.ok]
        except (BoundsError, OverflowError) as error:
            found.append(f"{drill}: the medians of its runs cannot be evaluated: {to_single_line(error)}")
    return found


def unhealthy_cluster_warning(verdict: str) -> str:
    """Return a warning if the cluster is unhealthy after the drills, or an empty string."""
    return f"the cluster is not healthy now: {to_single_line(verdict)}. See playbooks/status.yml" if verdict else ""


def drill_series_failure_message(outcomes: Sequence[Result], missed: Sequence[str] = ()) -> str:
    """Return why a series of drills failed, or an empty string. `missed` lists failures across runs, such as exceeded medians."""
    if all(one.verdict == SKIPPED for one in outcomes):
        return "no drill was run: " + ("this cluster supports none of them" if outcomes else "check the value of --tags")
    bad = [one for one in outcomes if not one.is_passed_or_skipped]
    names = ", ".join(dict.fromkeys(one.drill for one in bad))
    return "; ".join([*([f"{len(bad)} of {len(outcomes)} drills did not pass: {names}"] if bad else []), *missed])


def exclude_test_load_from_usage(report: Mapping[str, Any], kept: Mapping[str, Any], memory_mb: int) -> dict[str, Any]:
    """Return the status report with the cores and memory of the drill's own test applications counted as free.

    In a series of drills, the test applications keep running from one drill to the next. `kept` has the number of their executors. Each
    executor uses one core and `memory_mb` MiB.
    """
    executors = int(kept.get("executors", 0))
    cores = max(0, int(report["cores_used"]) - executors)
    memory = max(0, int(report["memory_used_mb"]) - executors * memory_mb)
    return {**report, "cores_used": cores, "memory_used_mb": memory}


def describe_leftover_faults(answers: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Return the faults that an earlier, interrupted drill left behind, from each host's cleanup result.

    Each fault has a safety timer on its host. Faults that this timer has already rolled back are included.
    """
    return [to_single_line(f"{host}: {text}") for host, answer in answers.items() for text in answer.get("interrupted") or ()]


def failed_rollbacks_by_host(answers: Mapping[str, Mapping[str, Any]], drill_dir: str, lost: bool = True) -> dict[str, list[str]]:
    """Return each host's failed rollbacks, with manual instructions. If `lost` is true, include unreachable hosts."""
    found = {}
    scripts = shlex.quote(drill_dir.rstrip("/") + ".faults") + "/undo-*.sh"
    for host, answer in answers.items():
        if answer.get("unreachable"):
            if not lost:
                continue
            message = to_single_line(answer.get("msg", ""))[:200]
            found[host] = [
                f"{host} cannot be reached ({message}). A timer will roll back its faults. If it stays unreachable, check its console."
                f' Then run the drill again, or run on the host as root: for f in {scripts}; do sh "$f"; done'
            ]
        elif answer.get("not_healed"):
            found[host] = [to_single_line(text) for text in answer["not_healed"]]
        elif answer.get("failed") or "not_healed" not in answer:  # The module crashed, and failed_when: false hid the failure.
            found[host] = [to_single_line(answer.get("msg") or answer.get("module_stderr") or "the cleanup failed")[:500]]
    return found


def cleanup_summary_message(found: Mapping[str, Sequence[str]], asked: int, undone: bool) -> str:
    """Return the message that the cleanup playbook (heal.yml) prints at its end.

    `found` lists the leftover faults by host. `undone` is false in check mode, in which the faults are listed but not rolled back.
    """
    if not found:
        return f"No drill faults remain on {asked} {'host' if asked == 1 else 'hosts'}."
    listed = "; ".join(f"{host}: {', '.join(names)}" for host, names in found.items())
    return f"Rolled back: {listed}. Next: playbooks/status.yml" if undone else f"Still active: {listed}. Run without --check to roll back."


def cleanup_records(answers: Mapping[str, Mapping[str, Any]], drill_dir: str) -> list[dict[str, Any]]:
    """Return a steps.jsonl record for the cleanup of each host."""
    left = failed_rollbacks_by_host(answers, drill_dir)
    return [
        {
            "kind": "healed",
            "host": host,
            "left": left.get(host, []),
            "healed": list(answer.get("healed") or ()),
            "interrupted": list(answer.get("interrupted") or ()),
        }
        for host, answer in answers.items()
    ]
