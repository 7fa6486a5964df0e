"""Translate each step into a module call, and its result into a record for steps.jsonl. No I/O."""

import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ....module_utils.drills.scene import LAB, LEADER, SEAT, STANDBY

#: Matches a host placeholder as a complete word: "@leader", but not "x@leaders".
_PART = re.compile(r"(?<![\w.@-])@(?:leader|standby|seat)\b")


class StepError(Exception):
    """The step cannot be executed."""


@dataclass(frozen=True)
class Call:
    """A module and its arguments."""

    module: str
    arguments: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Setting:
    """Settings that all steps share. `directory` is on the hosts, and `lab_directory` is on the controller."""

    drill: str
    directory: str
    lab_directory: str
    undo_after_s: int
    user: str = "spark"
    master_user: str = "spark"


def resolve_host_placeholders(value: Any, hosts: Mapping[str, str]) -> Any:
    """Replace the host placeholders in a step with host names.

    They are @leader, @standby, and @seat for the host that polls the cluster during the drill. Raises StepError if a placeholder has no
    host.
    """
    if isinstance(value, str):
        return _PART.sub(lambda found: _host_for_placeholder(found[0], hosts), value)
    if isinstance(value, Mapping):
        return {key: resolve_host_placeholders(item, hosts) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [resolve_host_placeholders(item, hosts) for item in value]
    return value


def _host_for_placeholder(part: str, hosts: Mapping[str, str]) -> str:
    name = hosts.get(part)
    if not name:
        words = {LEADER: "there is no leader", STANDBY: "no standby responds", SEAT: "there is no observer host"}
        raise StepError(f"{words[part]}, so the step has no host")
    return name


def hosts_by_placeholder(leader: str | None, standbys: list[str], seat: str) -> dict[str, str]:
    """Return the host name for each placeholder, or an empty string if it has no host."""
    return {LEADER: leader or "", STANDBY: standbys[0] if standbys else "", SEAT: seat}


def build_module_call(step: Mapping[str, Any], setting: Setting) -> Call | None:
    """Return the module call for a step whose placeholders were replaced.

    Return None for a step that pauses or runs site.yml. Raises StepError.
    """
    maker = _CALLS.get(step["do"])
    if maker is None:
        if step["do"] in ("pause", "site"):
            return None
        raise StepError(f"no such step: {step['do']}")
    return maker(step, setting)


def _rollback_dir_and_timer_arguments(step: Mapping[str, Any], setting: Setting) -> dict[str, Any]:
    """Return the module arguments that select the rollback directory and the timer type."""
    if step["where"] == LAB:
        return {"directory": setting.lab_directory, "timer": "process"}
    return {"directory": setting.directory, "timer": "systemd"}


def _build_inject_fault_call(step: Mapping[str, Any], setting: Setting) -> Call:
    arguments = {
        "state": "injected",
        "name": step["name"],
        "drill": setting.drill,
        "inject": step["inject"],
        "undo": step["undo"],
        "unit": step["unit"],
        "after_s": step["after_s"] or setting.undo_after_s,
        **_rollback_dir_and_timer_arguments(step, setting),
    }
    return Call("drill_fault", arguments)


def _build_rollback_call(step: Mapping[str, Any], setting: Setting) -> Call:
    return Call(
        "drill_fault", {"state": "undone", "name": step["name"], "drill": setting.drill, **_rollback_dir_and_timer_arguments(step, setting)}
    )


def _build_wait_call(step: Mapping[str, Any], setting: Setting) -> Call:
    common = {"until": step["until"], "timeout_s": step["timeout_s"], "directory": setting.directory, "must": False}
    return Call("drill_wait", {**step["arguments"], **common})


def _build_find_leader_call(_step: Mapping[str, Any], setting: Setting) -> Call:
    return Call("drill_wait", {"until": "leads", "timeout_s": 30, "directory": setting.directory, "must": False})


def _build_run_command_call(step: Mapping[str, Any], setting: Setting) -> Call:
    """Run a command as the Spark user in a transient unit, which the cleanup can stop. The output goes to <name>.log."""
    log = f"{setting.directory}/{step['name']}.log"
    unit = ["systemd-run", "--collect", f"--unit=spark-ha-drill-run-{step['name']}", f"--uid={setting.user}"]
    unit += [f"--property=WorkingDirectory={setting.directory}", f"--property=RuntimeMaxSec={step['timeout_s']}"]
    if not step["background"]:
        unit += ["--wait", "--quiet"]
    # The shell opens the log file, as the Spark user. With StandardOutput=, systemd would open it as root. A Spark job could then replace
    # the log with a symlink and make root write to another file.
    logged = ["/bin/sh", "-c", 'exec >>"$0" 2>&1; exec "$@"', log]
    command = ["--", *logged, *step["argv"]]
    if not step.get("master_argv"):
        return Call("ansible.legacy.command", {"argv": [*unit, *command]})
    source = ["runuser", "-u", setting.master_user, "--", "timeout", str(step["timeout_s"]), *step["master_argv"]]
    pipeline = f"{shlex.join(source)} | {shlex.join([*unit, '--pipe', *command])}"
    return Call("ansible.legacy.command", {"argv": ["/bin/sh", "-c", pipeline], "chdir": "/"})


_CALLS = {
    "fault": _build_inject_fault_call,
    "undo": _build_rollback_call,
    "wait": _build_wait_call,
    "look": _build_find_leader_call,
    "run": _build_run_command_call,
}


def step_failure_reason(step: Mapping[str, Any], result: Mapping[str, Any]) -> str:
    """Return why a step failed, or an empty string if it succeeded."""
    if result.get("unreachable"):
        return f"{step.get('host') or 'the host'} cannot be reached: {_shorten_message(result.get('msg'))}"
    if step["do"] in ("wait", "look") and not result.get("failed") and not result.get("reached"):
        return (
            f"the wait for {_describe_wait_condition(step)} timed out after {step.get('timeout_s', 30):g} s: "
            f"{_shorten_message(result.get('missing'))}"
        )
    if step["do"] == "run" and result.get("rc"):
        return f"the command exited with {result['rc']}, see {step['name']}.log in the report directory"
    if result.get("failed") or result.get("rc"):
        message = result.get("msg") or result.get("stderr") or f"exit code {result.get('rc')}"
        return _shorten_message(message)
    if step["do"] == "undo" and result.get("by") == "timer":
        return "the host's timer rolled the fault back before the drill did; raise the delay, for example with -e drill_undo_after_s=900"
    return ""


#: The command-line options that a nested ansible-playbook run inherits, by their key in Ansible's CLIARGS.
_PASSED_ON = {
    "extra_vars": "--extra-vars",
    "vault_ids": "--vault-id",
    "vault_password_files": "--vault-password-file",
    "remote_user": "--user",
    "private_key_file": "--private-key",
    "connection_password_file": "--connection-password-file",
    "become_password_file": "--become-password-file",
}


def nested_playbook_command(program: str, playbook: str, inventory: str, options: Mapping[str, Any]) -> list[str]:
    """Return the command for a nested playbook run. `options` has the current run's parsed command line.

    The nested run must inherit options such as --extra-vars. Otherwise it could deploy different settings, or even different daemons.
    """
    given = [
        word for name, option in _PASSED_ON.items() for value in _option_value_as_list(options.get(name)) for word in (option, str(value))
    ]
    return [program, "-i", inventory, playbook, *given]


def _option_value_as_list(given: Any) -> Sequence[Any]:
    """Return an option's values as a sequence, whether the option was absent, given once or repeated."""
    return [given] if isinstance(given, str) and given else given or ()


def _describe_wait_condition(step: Mapping[str, Any]) -> str:
    arguments = ", ".join(f"{key} {value}" for key, value in step.get("arguments", {}).items())
    return f"{step.get('until', 'leads')}{f' ({arguments})' if arguments else ''}"


def should_abort_drill(step: Mapping[str, Any], result: Mapping[str, Any], why: str) -> bool:
    """Return whether a step's failure (`why`) aborts the drill. If not, the drill continues and is evaluated as usual."""
    if not why:
        return False
    if result.get("unreachable"):
        return True
    if step["do"] == "wait":
        # A wait that times out has kept the fault active. A wait whose module fails returns early, which shortens the fault.
        return bool(step["must"] or result.get("failed"))
    return not (step["do"] == "run" and step["may_fail"])


def build_step_record(step: Mapping[str, Any], begin: float, end: float, result: Mapping[str, Any], why: str) -> dict[str, Any]:
    """Return a step's record for steps.jsonl. `begin` and `end` are Unix times on the controller, and `at` is the host's time."""
    what = (
        step.get("what") or step.get("why") or (_describe_wait_condition(step) if step["do"] in ("wait", "look") else step.get("name", ""))
    )
    line = {"kind": "step", "do": step["do"], "name": step.get("name") or step.get("until", ""), "host": step.get("host", ""), "what": what}
    line |= {"where": step.get("where", ""), "begin": begin, "end": end, "ok": not why, "error": why or None}
    line |= {"at": result.get("at"), "pid": result.get("pid")}
    return line if result.get("hit", True) else {**line, "hit": False}


#: The drill reads the wall clock on the host that polls the cluster, and then on the Ansible controller. If the second reading is 0 to
#: SLACK_S seconds later, the two clocks are assumed to agree. Any other difference is treated as clock skew.
SLACK_S = 2.0


@dataclass(frozen=True)
class Clock:
    """Clock readings in seconds, for converting times between two machines.

    `monotonic` and `wall` were read together on the host that polls the cluster. `controller` is the Ansible controller's wall clock, read
    shortly afterwards.
    """

    monotonic: float
    wall: float
    controller: float

    def controller_to_observer_time(self, at: float) -> float:
        """Convert a controller timestamp to the monotonic clock of the host that polls the cluster.

        The result is exact if the wall clocks of the two machines agree. Otherwise it is off by the delay between the two clock readings.
        """
        late = self.controller - self.wall
        return self.monotonic + at - (self.wall if 0 <= late <= SLACK_S else self.controller)


def convert_to_observer_clock(lines: list[dict[str, Any]], clock: Clock) -> list[dict[str, Any]]:
    """Convert each record's `begin` and `end` to the monotonic clock of the host that polls the cluster. `at` is left unchanged."""
    return [
        {
            **line,
            "begin": round(clock.controller_to_observer_time(line["begin"]), 4),
            "end": round(clock.controller_to_observer_time(line["end"]), 4),
        }
        for line in lines
    ]


def _shorten_message(value: Any, limit: int = 400) -> str:
    return " ".join(str(value or "no message").split())[:limit]
