"""On random clusters, the leader's verdict on a submission agrees with what the real scheduler then does."""

import os
import random
import re
from collections import Counter

from support.daemons.sized_cluster import CORES, GPUS, HEAP, SMALL_JOB, STREAM, TASK_GPUS, SizedCluster, cores_of
from support.random_budget import scale_to_budget

from sparkd.core import diagnosis, sizes

#: Each test checks its coverage only with this many seeds, because a small sample may lack the rare outcomes.
FULL_SEED_COUNT = 400
SEEDS = range(int(os.environ.get("SPARKD_FIT_SEEDS", scale_to_budget(FULL_SEED_COUNT))))
HOSTS = [(2, 6, 0), (4, 8, 0), (4, 32, 1), (8, 32, 0), (8, 32, 2), (16, 16, 0), (32, 128, 1)]
OPTIONS = {
    CORES: ["1", "2", "4", "8", "16", "32"],
    HEAP: ["512m", "2g", "10g", "12g", "24g"],
    "spark.executor.memoryOverhead": ["512m", "4g"],
    "spark.executor.pyspark.memory": ["1g"],
    "spark.driver.cores": ["2", "4", "8"],
    "spark.driver.memory": ["512m", "4g", "20g"],
    "spark.cores.max": ["1", "3", "8"],
    sizes.TASK_CPUS: ["2", "3"],
    GPUS: ["1", "2"],
}


def draw_cluster(chance):
    hosts = chance.choices(chance.sample(HOSTS, chance.randint(1, 3)), k=chance.randint(1, 5))
    # Half of the queues have about the size of one job, because executors shrink only in such queues.
    small_maximum = min(100, 100 * chance.randint(3, 6) / sum(cores for cores, _, _ in hosts))
    maximum = chance.choice([small_maximum, chance.choice([15, 30, 50, 100, 100])])
    return SizedCluster(hosts, maximum, limits=chance.random() < 0.7, default_cores=chance.choice([None, None, None, 3]))


def draw_options(chance):
    keys = chance.choices([CORES, *OPTIONS], k=chance.choice([0, 1, 1, 2, 4]))
    options = {key: chance.choice(OPTIONS[key]) for key in keys}
    if GPUS in options:
        options[TASK_GPUS] = chance.choice(["1", "0.25", "0.0625"])
    return options


def lose_some(chance, cluster, spared=""):
    cluster.lose(*(name for name in cluster.workers if name != spared and chance.random() < 0.25))


def runs_tasks(application, options):
    return application is not None and any(cores >= int(options.get(sizes.TASK_CPUS, 1)) for cores in cores_of(application))


def test_a_job_is_warned_exactly_if_it_gets_no_executor():
    outcomes = Counter()
    for seed in SEEDS:
        chance = random.Random(seed)  # noqa: S311 The seed makes the test repeatable.
        cluster = draw_cluster(chance)
        options = draw_options(chance)
        lose_some(chance, cluster)
        dry_run = cluster.check(options)
        driver_id = cluster.submit(cluster.describe(options))
        warning = cluster.cluster.driver_no_executors_warning(driver_id, ())
        assert warning == dry_run.warning, seed
        assert not warning or warning in cluster.cluster.explain_entity_state(driver_id), seed
        application = cluster.application_of(driver_id)
        cluster.run(150)
        assert runs_tasks(application, options) != bool(warning), (seed, options, warning)
        queue = cluster.cluster.queue_statuses()[-1]
        assert queue.maximum.can_fit_size(queue.used), seed
        outcomes["warned" if warning else "shrunk" if application.shrunk else "full size"] += 1
        if not warning:
            chosen = sizes.ProcessSize.from_properties(options, "executor")
            limit = sizes.parse_count_property(options, "spark.cores.max") or cluster.policy.default_cores or chosen.cores
            profile = application.effective_resource_profile(0)
            assert min(chosen.cores, limit) in (0, profile.cores) and chosen.heap_mb in (0, profile.heap_mb or profile.memory_mb), seed
            lose_some(chance, cluster, spared=cluster.driver(driver_id).worker_id)
            assert runs_tasks(application, options) != bool(cluster.cluster.driver_no_executors_warning(driver_id, [application])), seed
    if len(SEEDS) >= FULL_SEED_COUNT:
        assert min(outcomes[name] for name in ("warned", "shrunk", "full size")) > len(SEEDS) / 20


def test_an_accepted_replacement_gets_an_executor():
    accepted = Counter()
    for seed in SEEDS:
        chance = random.Random(seed)  # noqa: S311 The seed makes the test repeatable.
        cluster = draw_cluster(chance)
        stream = cluster.start_job(chance.choice([SMALL_JOB, {}]), **STREAM)
        if not runs_tasks(stream, {}):
            continue
        old = cluster.driver(stream.description.driver_id)
        lose_some(chance, cluster, spared=old.worker_id)
        options = draw_options(chance)
        answer = cluster.replace(options)
        assert answer.ok != bool(cluster.check(options).warning), seed
        if answer.ok:
            assert runs_tasks(cluster.application_of(answer.id), options), (seed, options)
        assert old.should_keep_running != answer.ok, seed
        accepted[answer.ok] += 1
    if len(SEEDS) >= FULL_SEED_COUNT:
        assert min(accepted[True], accepted[False]) > len(SEEDS) / 10


def largest_suggestion(advice):
    """Return the Spark properties for the largest values in the advice about a memory failure."""
    advice = advice.replace("--executor-memory ", f"{HEAP}=").replace("--memory ", "spark.driver.memory=")
    advice = re.sub(r"\d+m; values up to ", "", advice)
    return dict(re.findall(r"(spark\.[\w.]+)=(\d+m)", advice))


def advice_after_failure(cluster, application, in_driver, over_limit):
    driver = cluster.driver(application.description.driver_id)
    cluster.exhaust_memory(driver if in_driver else application.executors[0], over_limit)
    if not in_driver:
        return application.executor_failure
    if over_limit:
        return driver.message
    scanner = diagnosis.StderrScanner()
    scanner.scan_stderr_chunk(b": java.lang.OutOfMemoryError: Java heap space\n")
    return diagnosis.combine_failure_messages("", scanner.cause, cluster.cluster.job_heap_sizes_mb(driver, [application]))[0]


def test_a_job_runs_with_the_memory_that_its_failure_suggests():
    suggested = Counter()
    for seed in SEEDS:
        chance = random.Random(seed)  # noqa: S311 The seed makes the test repeatable.
        cluster = draw_cluster(chance)
        options = draw_options(chance)
        application = cluster.start_job(options)
        if not runs_tasks(application, options):
            continue
        over_limit = cluster.policy.memory_limits and chance.random() < 0.6
        advice = advice_after_failure(cluster, application, chance.random() < 0.5, over_limit)
        suggestion = largest_suggestion(advice)
        suggested.update(suggestion.keys())
        assert cluster.check(options | suggestion).warning == "", (seed, options, advice)
    if len(SEEDS) >= FULL_SEED_COUNT:
        assert len(suggested) == 4 and min(suggested.values()) > len(SEEDS) / 20
