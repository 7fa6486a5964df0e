"""Describes what a schedule runs, without its secrets, and what a deployment changes."""

from __future__ import annotations

import hashlib
import re
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from ..core import job_options
from ..core.schedule_records import COMMIT_VARIABLE, Schedule
from ..core.uploads import format_byte_size
from ..core.values import FROM_HOST_PROPERTY, Upload
from ..shared.secret_keys import ENV_FILE_PATTERN, REDACTED, REDACTION_KEY, redact_arguments, redact_settings, truncate_arguments
from . import placeholders

#: All users who can read a schedule see its commit, so no other text is accepted as one.
_COMMIT = re.compile(r"(?P<hash>[0-9a-f]{40,64})(?P<suffix>-dirty)?")
_SHORT_HASH = 12
#: The characters of a command line that are shown. The limit keeps the redaction fast.
_MAX_COMMAND = 4000
_FLAGS = {"cores": "--cores", "memory_mb": "--memory", "spark_line": "--spark-version", "python_version": "--python"}
_UNITS = {"mb": "m", "s": "s"}


@dataclass(frozen=True, slots=True)
class _Setting:
    """One value of a submission, and the text that may be shown for it."""

    value: object
    text: str


@dataclass(frozen=True, slots=True)
class Difference:
    """A setting that a deployment changes. The texts are redacted, so they can be equal. None means that the setting is absent."""

    name: str
    before: str | None
    after: str | None


def git_commit(environment: Mapping[str, str]) -> str:
    """Return the project's git commit, followed by -dirty if the project had uncommitted changes, or ""."""
    text = environment.get(COMMIT_VARIABLE, "")
    return text if _COMMIT.fullmatch(text) else ""


def uploads_digest(uploads: Sequence[Upload]) -> str:
    """Return the SHA-256 hash of the only upload, a hash of the hashes of several uploads, or "" if there are none."""
    hashes = sorted(upload.sha256 for upload in uploads)
    return hashlib.sha256("".join(hashes).encode()).hexdigest() if len(hashes) > 1 else "".join(hashes)


def code_version_label(environment: Mapping[str, str], uploads: Sequence[Upload]) -> str:
    """Return a short name for a job's code, such as "git 3f2a91c07b1d, files 9c41d0e57a22", or ""."""
    parts = []
    if match := _COMMIT.fullmatch(git_commit(environment)):
        parts.append(f"git {match['hash'][:_SHORT_HASH]}{match['suffix'] or ''}")
    if uploads:
        parts.append(f"files {uploads_digest(uploads)[:_SHORT_HASH]}")
    return ", ".join(parts)


def redacted_settings_by_name(schedule: Schedule) -> dict[str, str]:
    """Return the redacted text of each setting, and the arguments of the backfills. Only users who may change the schedule may see it."""
    texts = {name: setting.text for name, setting in _list_schedule_settings(schedule)}
    for backfill in schedule.backfills:
        if backfill.arguments:
            texts[f"arguments of {backfill.id}"] = _redacted_command_setting(backfill.arguments).text
    return texts


def diff_settings(previous: Schedule, requested: Schedule) -> tuple[Difference, ...]:
    """Return the settings that differ between two deployments."""
    before, after = dict(_list_schedule_settings(previous)), dict(_list_schedule_settings(requested))
    changed = []
    for name in {**after, **before}:
        old, new = before.get(name), after.get(name)
        if old is None or new is None or old.value != new.value:
            changed.append(Difference(name, old.text if old else None, new.text if new else None))
    return tuple(changed)


def _list_schedule_settings(schedule: Schedule) -> Iterator[tuple[str, _Setting]]:
    """Yield each setting, under the name of its option of `sparkd submit` if it has one."""
    job = schedule.submission
    environment = job.get("environment", {})
    yield "--schedule", _unredacted_setting(schedule.cron)
    yield "--time-zone", _unredacted_setting(schedule.time_zone)
    if schedule.notify:
        yield "--notify", _unredacted_setting(schedule.notify)
    program = [job[field] for field in ("resource", "main_class") if job.get(field)]
    yield "command", _redacted_command_setting([*program, *placeholders.submission_arguments(job)])
    if git_commit(environment):
        yield "git commit", _unredacted_setting(git_commit(environment))
    for upload in schedule.uploads:
        # A checkout's directory has another name on each machine, but that name does not reach the job.
        name = {"directory": "project files", "packages": "packages"}.get(upload.kind, f"file {upload.name}")
        yield name, _Setting(upload.sha256, f"{upload.sha256[:_SHORT_HASH]} ({format_byte_size(upload.size)})")
    for field in (*_FLAGS, *job_options.TYPES):
        if job.get(field) not in (None, ""):
            yield _option_flag_and_setting(field, job[field])
    for field in ("java_options", "class_path", "library_path"):
        if job.get(field):
            yield field.replace("_", " "), _redacted_command_setting(job[field])
    for name in sorted(environment.keys() - {COMMIT_VARIABLE}):
        yield f"--env {name}", _Setting(environment[name], REDACTED)  # Any variable can be a secret, whatever its name.
    yield from _redacted_property_settings(job.get("properties", {}), environment)


def _unredacted_setting(text: str) -> _Setting:
    return _Setting(text, text)


def _redacted_command_setting(arguments: Iterable[str]) -> _Setting:
    words = tuple(arguments)
    return _Setting(words, shlex.join(redact_arguments(truncate_arguments(words, _MAX_COMMAND))))


def _option_flag_and_setting(field: str, value: object) -> tuple[str, _Setting]:
    flag, text = format_cli_option(field, value)
    return flag, _Setting(value, text)


def format_cli_option(field: str, value: object) -> tuple[str, str]:
    """Return the flag and the value of a description's field, as they are written on the command line."""
    flag = "--grace-period" if field == "grace_s" else _FLAGS.get(field, f"--{field.removesuffix('_s').replace('_', '-')}")
    unit = _UNITS.get(field.rpartition("_")[2])
    return flag, f"{value:.10g}{unit}" if unit and isinstance(value, int | float) else str(value)


def _redacted_property_settings(properties: Mapping[str, str], environment: Mapping[str, str]) -> Iterator[tuple[str, _Setting]]:
    pattern = {REDACTION_KEY: properties.get(REDACTION_KEY, "")}
    for key in sorted(properties.keys() - {FROM_HOST_PROPERTY}):
        value = properties[key]
        if (key, value) == (REDACTION_KEY, ENV_FILE_PATTERN):  # The user has not passed this property.
            continue
        variable = key.removeprefix("spark.executorEnv.")
        if variable != key and environment.get(variable) == value:  # --env-file has set both, and the variable is listed already.
            continue
        if variable != key or key == REDACTION_KEY:
            yield f"--conf {key}", _Setting(value, REDACTED)
        else:
            yield f"--conf {key}", _Setting(value, redact_settings({key: value, **pattern})[0].partition("=")[2])
