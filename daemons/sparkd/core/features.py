"""The features that daemons announce, so that old and new releases can run together. No I/O.

A daemon ignores the fields that it does not know. Each feature that an older daemon would ignore therefore has a row in FEATURES. The
leader rejects its use while a standby lacks it, and starts a driver that needs it only on a worker that has it.

Every supported master has all features up to NATIVE, but must announce them to a leader of 0.8.0. The workers' features also keep
drivers off Apache's workers, and off hosts without a contact directory.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from ..shared.secret_keys import REDACTION_KEY
from .scheduling.queues import QUEUE_PROPERTY
from .values import REPEAT_WRITES_PROPERTY, DriverDescription

UPLOADS = "uploads"
JOB_OPTIONS = "job-options"
DEFAULTS = "defaults"
DISCONNECT_TIMEOUTS = "disconnect-timeouts"
SCHEDULES = "schedules"
#: A leader of 0.8.0 also requires this announcement from the workers.
BACKFILLS = "backfills"
NATIVE = "native"
#: A master enforces the rule in writes.py. A worker announces this feature if it reports the writes of its drivers.
WRITE_RECORDS = "write-records"
#: A master keeps the ledgers of schedules, and fills a placeholder that has an offset in hours.
LEDGERS = "ledgers"
#: A worker passes a job's properties to the Spark commands that the job runs.
SPARK_COMMANDS = "spark-commands"

# No driver selects a worker by the following features, so they have no row.
#: The worker enforces memory limits.
LIMITS = "limits"
#: The worker runs each process as its owner.
USERS = "users"

#: The commands in SPARK_HOME/bin that start an application.
SPARK_COMMAND_NAMES = ("pyspark", "spark-pipelines", "spark-shell", "spark-sql", "spark-submit")


@dataclass(frozen=True, slots=True)
class Feature:
    """A row of FEATURES.

    label: the feature's name in messages. on_masters: every master must support the feature.
    needs_worker: selects the drivers whose worker must support the feature. It is None if workers take no part.
    """

    name: str
    label: str
    on_masters: bool
    needs_worker: Callable[[DriverDescription], bool] | None


def _has_uploads(description: DriverDescription) -> bool:
    return bool(description.uploads)


def _needs_job_options_feature(description: DriverDescription) -> bool:
    return description.forbids_overlapping_attempts or description.grace_s is not None


def _needs_cluster_defaults_feature(description: DriverDescription) -> bool:
    # A plain jar must not wait for this feature, because the cluster may have only Apache's workers.
    needs_sparkd = description.kind != "jvm" or _has_uploads(description) or _needs_job_options_feature(description)
    return description.inherits_cluster_defaults and needs_sparkd


def _has_disconnect_timeout(description: DriverDescription) -> bool:
    return description.disconnect_timeout_s is not None


def _uses_native_engine(description: DriverDescription) -> bool:
    return description.uses_native_engine


def configures_spark_commands(description: DriverDescription) -> bool:
    """Return whether a job needs Spark's commands on its PATH, or has properties for them. A worker of 0.8.0 provides neither."""
    if description.kind != "command":
        return description.kind == "python" and any(word in SPARK_COMMAND_NAMES for word in description.arguments[:1])
    program = next(iter((*description.argv, *description.arguments)), "")
    if program in SPARK_COMMAND_NAMES and "PATH" not in description.environment:
        return True
    # These properties come with the leader's settings, or with options that also apply to a command without Spark.
    implied = {"spark.app.name", QUEUE_PROPERTY, REPEAT_WRITES_PROPERTY, REDACTION_KEY}
    implied.update(f"spark.executorEnv.{name}" for name in description.environment)
    return not implied.issuperset(description.properties)


#: The features from the oldest to the newest. A daemon that announces a feature also has the earlier features.
FEATURES = (
    Feature(UPLOADS, "uploaded files", on_masters=False, needs_worker=_has_uploads),
    Feature(JOB_OPTIONS, "--retries, --exclusive and --grace-period", on_masters=True, needs_worker=_needs_job_options_feature),
    Feature(DEFAULTS, "the cluster's defaults", on_masters=True, needs_worker=_needs_cluster_defaults_feature),
    Feature(DISCONNECT_TIMEOUTS, "--disconnect-timeout", on_masters=True, needs_worker=_has_disconnect_timeout),
    Feature(SCHEDULES, "schedules", on_masters=True, needs_worker=None),
    Feature(BACKFILLS, "backfills, notifications and date formats", on_masters=True, needs_worker=None),
    Feature(NATIVE, "--native", on_masters=True, needs_worker=_uses_native_engine),
    Feature(WRITE_RECORDS, "the records of writes", on_masters=True, needs_worker=None),
    Feature(LEDGERS, "dismissed failures and offsets in hours", on_masters=True, needs_worker=None),
    Feature(SPARK_COMMANDS, "Spark properties for a command", on_masters=True, needs_worker=configures_spark_commands),
)
MASTER_FEATURES = tuple(feature.name for feature in FEATURES if feature.on_masters)
WORKER_FEATURES = tuple(feature.name for feature in FEATURES if feature.needs_worker)
LABELS = {feature.name: feature.label for feature in FEATURES}


def required_worker_feature(description: DriverDescription) -> str:
    """Return the newest feature that a driver's worker must support, or ""."""
    for feature in reversed(FEATURES):
        if feature.needs_worker and feature.needs_worker(description):
            return feature.name
    return ""


def announced_worker_features(without: str = "") -> tuple[str, ...]:
    """Return the features that a worker announces. If its host cannot provide the feature `without`, the later features are omitted too."""
    return WORKER_FEATURES[: WORKER_FEATURES.index(without)] if without else WORKER_FEATURES
