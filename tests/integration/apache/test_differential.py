"""Sends the same random event sequences to a real Apache Master and to sparkd's core, and compares placement and /json/.

After every event, each executor (application, id, cores, memory and GPUs) must be on the same worker, and /json/ must match except for
DIFFERENCES. SPARKD_DIFFERENTIAL=1000 runs 1000 sequences (`make differential`). A failure prints its sequence number, and
SPARKD_DIFFERENTIAL=17, (with the comma) runs only sequence 17.
"""

from __future__ import annotations

import asyncio
import os
import random
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from apache_master import ApacheMaster
from differential_apache import ApacheSide
from differential_core import CoreSide
from pyspark_apps import spark_home
from spark_runtimes import spark_minor_version

from sparkd.core.values import Policy
from sparkd.rpc.spark import messages as m

pytestmark = pytest.mark.slow

SLICE = 24
EVENTS = 9
#: The intended differences, by path in /json/. docs/compatibility.md lists these and other differences.
DIFFERENCES: dict[str, str] = {
    "url": "each master has its own URL",
    "workers": "Apache lists workers in no order, and DEAD ones that left in an earlier sequence",
    "workers.lastheartbeat": "time",
    "resources": "one for each ALIVE worker, in no order",
    "resourcesused": "as resources",
    "activeapps": "Apache lists applications in no order",
    "activeapps.id": "the same form; sparkd's date is UTC, Apache's the host's zone, and its numbers go on over sequences",
    "activeapps.starttime": "time",
    "activeapps.submitdate": "time; the same form",
    "activeapps.duration": "time",
    "activeapps.resourcesperexecutor": "the same ones, in the order of Scala's map",
    "activeapps.resourcesperslave": "as activeapps.resourcesperexecutor",
    "completedapps": "Apache remembers earlier sequences",
    "completedapps.id": "as activeapps.id",
    "completedapps.starttime": "time",
    "completedapps.submitdate": "time; the same form",
    "completedapps.duration": "time",
}
FORMS = {"id": r"app-\d{14}-\d{4}", "submitdate": r"\w{3} \w{3} \d\d \d\d:\d\d:\d\d \w+ \d{4}"}

#: Custom resource requests of executors. Most executors request none.
AMOUNTS: list[dict[str, int]] = [{}, {}, {}, {"gpu": 1}, {"gpu": 2}, {"gpu": 1, "fpga": 1}]

Config = tuple[dict[str, str], Policy]
CONFIGS: list[Config] = [
    ({"spark.deploy.spreadOutApps": "true"}, Policy()),
    ({"spark.deploy.spreadOutApps": "false"}, Policy(spread_out_apps=False)),
    (
        {"spark.deploy.workerSelectionPolicy": "MEMORY_FREE_ASC", "spark.deploy.defaultCores": "5"},
        Policy(worker_selection="MEMORY_FREE_ASC", default_cores=5),
    ),
    (
        {"spark.deploy.spreadOutApps": "false", "spark.deploy.workerSelectionPolicy": "WORKER_ID"},
        Policy(spread_out_apps=False, worker_selection="WORKER_ID"),
    ),
]


def chosen() -> Sequence[int]:
    given = os.environ.get("SPARKD_DIFFERENTIAL", "")
    if "," in given:
        return [int(item) for item in given.split(",") if item]
    first = int(os.environ.get("SPARKD_FIRST_SEED", "0"))
    return range(first, first + int(given or SLICE))


def configs() -> Sequence[int]:
    """Return the indexes of the configurations to test. Each needs its own Master, so the default run uses only two."""
    given = os.environ.get("SPARKD_DIFFERENTIAL", "")
    return range(len(CONFIGS)) if given else (0, 1)


def of_config(number: int) -> list[int]:
    """Return the seeds of the sequences for one configuration."""
    every = len(configs()) if "," not in os.environ.get("SPARKD_DIFFERENTIAL", "") else len(CONFIGS)
    return [seed for seed in chosen() if seed % every == number]


@dataclass
class Scenario:
    """One event sequence that is applied to both sides. Each event is chosen from the core's current state."""

    seed: int
    core: CoreSide
    apache: ApacheSide
    events: list[str] = field(default_factory=list)
    counts: Counter[str] = field(default_factory=Counter)

    def __post_init__(self) -> None:
        self.random = random.Random(self.seed)  # noqa: S311 chooses what happens, guards nothing
        self.apps = self.profiles = 0

    async def run(self) -> None:
        for _ in range(self.random.randint(1, 3)):
            await self.one("worker")
        for _ in range(EVENTS):
            active = list(self.core.ids.keys() & {app.description.name for app in self.core.cluster.applications.values()})
            kinds = ["worker"] * (len(self.core.cluster.workers) < 4) + ["register"] * (5 if len(active) < 4 else 1)
            kinds += [*("exit", "finish", "target", "give_back") * 2, "finish", "profile"] if active else []
            await self.one(self.random.choice(kinds))

    async def one(self, kind: str) -> None:
        """Apply one random event of this kind to both sides, and compare the results."""
        chance = self.random
        active = sorted(app.description.name for app in self.core.cluster.applications.values())
        name = chance.choice(active) if active else ""
        held = sorted(self.core.application(name).executors) if name else []
        match kind:
            case "worker":
                # The ids are not in registration order, because the id breaks ties between equal workers.
                worker_id = f"worker-{self.seed:05}-{chance.randrange(100):02}-{len(self.core.cluster.workers)}"
                cores, memory = chance.randint(1, 8), 512 * chance.randint(1, 12)
                resources = chance.choice([{}, {}, {"gpu": ("0", "1", "10", "2")}, {"gpu": ("b", "a"), "fpga": ("f",)}])
                self.record(f"{worker_id} registers with {cores} cores, {memory} MiB, {resources}")
                self.core.worker(await self.apache.worker(worker_id, cores, memory, resources))
            case "register":
                self.apps += 1
                asked = {
                    "cores_max": chance.choice([None, None, 1, 2, 3, 5, 8, 12]),
                    "executor_cores": chance.choice([None, 1, 1, 2, 3]),
                    "executor_memory": chance.choice([512, 512, 700, 1024, 2048]),
                    "executors": chance.choice([None, None, None, 0, 1, 2, 3]),
                    "resources": chance.choice(AMOUNTS),
                }
                name = f"app-{self.seed}-{self.apps}"
                self.record(f"{name} registers: {asked}")
                self.core.register(name, asked)
                await self.apache.register(name, asked)
            case "finish":
                self.record(f"{name} finishes")
                self.core.finish(name)
                await self.apache.finish(name)
            case "target":
                total = chance.randint(0, 5)
                self.record(f"{name} wants {total}")
                self.core.target(name, total)
                await self.apache.target(name, total)
            case "profile":
                self.profiles += 1
                size = (chance.choice([None, 1, 2]), chance.choice([None, 600]))
                asked_for, total = m.Profile(self.profiles, *size, chance.choice(AMOUNTS)), chance.randint(1, 3)
                self.record(f"{name} wants {total} of {asked_for}")
                self.core.target(name, total, asked_for)
                await self.apache.target(name, total, asked_for)
            case "give_back" if held:
                some = tuple(chance.sample(held, chance.randint(1, len(held))))
                left = len(held) - len(some)
                self.record(f"{name} wants {left} and gives back {some}")
                self.core.target(name, left)
                await self.apache.target(name, left)
                self.core.give_back(name, some)
                await self.apache.give_back(name, some)
            case "exit" if held:
                executor, code = chance.choice(held), chance.choice([0, 1, 137])
                self.record(f"{name}/{executor} exits with {code}")
                self.core.exit(name, executor, code)
                await self.apache.exit(name, executor, code)
            case _:
                return
        self.counts[kind] += 1
        await self.compare()

    def record(self, what: str) -> None:
        self.events.append(what)

    async def compare(self) -> None:
        expected = self.core.placement()
        found = await self.apache.reaches(expected)
        assert found == expected, self.describe("Apache's Master", found, "sparkd", expected)
        self.counts["executors"] += sum(map(len, expected.values()))
        self.counts["gpus"] += sum(len(size[2].get("gpu", ())) for there in expected.values() for size in there.values())
        theirs, ours = self.plain(await self.apache.document()), self.plain(self.core.document())
        assert theirs == ours, self.describe(
            "Apache's /json/", {key: theirs[key] for key in theirs if theirs[key] != ours.get(key)},
            "sparkd's", {key: ours[key] for key in ours if ours[key] != theirs.get(key)},
        )  # fmt: skip

    def describe(self, *reported: object) -> str:
        return "\n".join([f"sequence {self.seed}: SPARKD_DIFFERENTIAL={self.seed},", *self.events, *map(str, reported)])

    def plain(self, document: dict[str, Any]) -> dict[str, Any]:
        """Return /json/ with the values in DIFFERENCES masked. Keys and their order are preserved."""
        found = dict(document)
        mine = f"app-{self.seed}-"
        for group in ("activeapps", "completedapps"):
            found[group] = sorted((self._plain(group, one) for one in found[group] if one["name"].startswith(mine)), key=by_name)
        found["workers"] = sorted(
            (self._plain("workers", one) for one in found["workers"] if one["id"] in self.core.cluster.workers), key=lambda one: one["id"]
        )
        for name in ("resources", "resourcesused"):
            found[name] = sorted(found[name], key=str)
        found["url"] = found["url"].startswith("spark://")
        assert list(document) == list(DOCUMENT), list(document)
        return found

    def _plain(self, group: str, one: dict[str, Any]) -> dict[str, Any]:
        plain: dict[str, Any] = {}
        for key, value in one.items():
            masked = f"{group}.{key}" in DIFFERENCES and not key.startswith("resources")
            plain[key] = value if not masked else type(value).__name__ if key not in FORMS else bool(re.fullmatch(FORMS[key], value))
        for key in ("resourcesperexecutor", "resourcesperslave"):
            if key in plain:
                plain[key] = sorted(plain[key], key=by_name)
        plain["keys"] = list(one)
        return plain


DOCUMENT = (
    *("url", "workers", "aliveworkers", "cores", "coresused", "memory", "memoryused", "resources", "resourcesused"),
    *("activeapps", "completedapps", "activedrivers", "completeddrivers", "status"),
)


def by_name(one: dict[str, Any]) -> str:
    return str(one["name"])


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return spark_home(tmp_path_factory.mktemp("spark"))


@contextmanager
def master_with(home: Path, directory: Path, properties: dict[str, str]) -> Iterator[ApacheMaster]:
    # /json/ is read after each event, so keep it small by dropping completed applications and DEAD workers early.
    quick = {
        "spark.master.rest.enabled": "false",
        "spark.deploy.retainedApplications": "40",
        "spark.dead.worker.persistence": "0",
        "spark.worker.timeout": "30",
    }
    with ApacheMaster(home, directory, properties={**quick, **properties}) as master:
        yield master


@pytest.mark.parametrize("config", configs())
def test_sparkd_schedules_like_apaches_master(config: int, home: Path, tmp_path: Path) -> None:
    if not of_config(config):
        return
    properties, policy = CONFIGS[config]
    counts: Counter[str] = Counter()

    async def main(master: ApacheMaster) -> None:
        async with aiohttp.ClientSession() as http:
            apache = ApacheSide(master, spark_minor_version(home), http)
            for seed in of_config(config):
                scenario = Scenario(seed, CoreSide(policy), apache)
                try:
                    await scenario.run()
                except TimeoutError:
                    raise AssertionError(scenario.describe("no answer", master.text()[-3000:])) from None
                finally:
                    await apache.clear()
                counts.update(scenario.counts)

    with master_with(home, tmp_path / "master", properties) as master:
        asyncio.run(main(master))
    print(f"{properties}: {len(of_config(config))} sequences, {dict(counts)}")
    if len(of_config(config)) >= SLICE // 2:  # Guard against sequences in which nothing happens.
        kinds = {"worker", "register", "exit", "finish", "target", "profile", "give_back"}
        assert counts.keys() >= kinds and counts["executors"] > 100 and counts["gpus"] > 20, counts
