"""A worker discovers GPUs with shell scripts and passes their addresses to drivers and executors."""

from __future__ import annotations

import asyncio
import json
from pathlib import Path

import pytest
from support.daemons import spark_homes
from support.daemons.worker_harness import Master, command, ref, settings, shell, until, working

from sparkd.config.loader import load_worker_settings
from sparkd.core.values import DriverDescription, ProcessRef
from sparkd.processes import discovery
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.discovery import DiscoveryError, discover_resources
from sparkd.rpc import messages as wire
from sparkd.settings import WorkerSettings
from sparkd.worker.daemon import run_worker

URL = "spark://127.0.0.1:7077"
FOUR = '{"name": "gpu", "addresses": ["0","1","2","3"]}'
GPUS = {"gpu": ("0", "1", "2")}
EXECUTOR = ProcessRef("executor", "app-1", 0)


def script(path: Path, reported_status: str, code: int = 0) -> Path:
    path.write_text(f"#!/bin/sh\necho '{reported_status}'\necho 'no driver' >&2\nexit {code}\n")
    path.chmod(0o755)
    return path


def asking(amount: object, program: object = "", **more: str) -> WorkerSettings:
    options = {"spark.worker.resource.gpu.amount": amount, "spark.worker.resource.gpu.discoveryScript": program, **more}
    return load_worker_settings([URL], {"SPARK_WORKER_OPTS": " ".join(f"-D{key}={value}" for key, value in options.items() if value != "")})


def allocated(path: Path, *found: tuple[str, str, list[str]]) -> Path:
    body = [{"id": {"componentName": component, "resourceName": name}, "addresses": addresses} for component, name, addresses in found]
    path.write_text(json.dumps(body))
    return path


def test_all_discovered_addresses_are_offered(tmp_path: Path) -> None:
    found = discover_resources(asking(2, script(tmp_path / "gpus", FOUR)))
    assert found.resources == {"gpu": ("0", "1", "2", "3")}
    assert (
        discover_resources(asking(0, script(tmp_path / "gpus", FOUR))).resources
        == {}
        == discover_resources(load_worker_settings([URL], {})).resources
    )


def test_discovery_script_inherits_spark_env_but_no_secret(tmp_path: Path) -> None:
    (tmp_path / "spark-env.sh").write_text("export MINE=7\n")
    program = tmp_path / "gpus"
    program.write_text("""#!/bin/sh\necho '{"name": "gpu", "addresses": ["'$MINE$SPARKD_SECRET'"]}'\n""")
    program.chmod(0o755)
    options = f"-Dspark.worker.resource.gpu.amount=1 -Dspark.worker.resource.gpu.discoveryScript={program}"
    environ = {"SPARK_CONF_DIR": str(tmp_path), "SPARK_WORKER_OPTS": options, "SPARKD_SECRET": "hush", "PATH": "/usr/bin:/bin"}
    assert discover_resources(load_worker_settings([URL], environ)).resources == {"gpu": ("7",)}


def test_resources_can_be_configured_in_a_properties_file(tmp_path: Path) -> None:
    program = script(tmp_path / "gpus", FOUR)
    lines = f"spark.worker.resource.gpu.amount 1\nspark.worker.resource.gpu.discoveryScript {program}\nspark.worker.resource.gpu.vendor x\n"
    (tmp_path / "spark-defaults.conf").write_text(lines)
    assert discover_resources(load_worker_settings([URL], {"SPARK_CONF_DIR": str(tmp_path)})).resources == {"gpu": ("0", "1", "2", "3")}


def test_resources_file_overrides_discovery_scripts(tmp_path: Path) -> None:
    given = allocated(
        tmp_path / "mine.json", ("spark.worker", "gpu", ["7"]), ("spark.driver", "gpu", ["8"]), ("spark.worker", "fpga", ["f1", "f2"])
    )
    more = {"spark.worker.resourcesFile": str(given)}
    assert discover_resources(asking(1, "/no/such/script", **more)).resources == {"gpu": ("7",), "fpga": ("f1", "f2")}
    with pytest.raises(DiscoveryError, match=r"gpu\.amount = 2, but .*mine\.json reports only 1 \(7\)"):
        discover_resources(asking(2, **more))


@pytest.mark.parametrize(
    ("reported_status", "code", "why"),
    [
        (FOUR, 0, r"spark\.worker\.resource\.gpu\.amount = 5, but .*gpus reports only 4"),
        (FOUR, 3, r"discoveryScript = .*gpus: failed with exit code 3: no driver"),
        ("", 0, "must print one line of JSON such as"),
        ("[1]", 0, "must print one line of JSON such as"),
        ('{"name": "fpga", "addresses": ["0"]}', 0, "printed the resource name 'fpga', expected 'gpu'"),
        ('{"name": "gpu", "addresses": "0"}', 0, "a list of strings"),
        ('{"name": "gpu", "addresses": ["0", "1", "0", "2", "3"]}', 0, "address '0' is listed twice"),
    ],
)
def test_invalid_script_output_error_names_the_key(reported_status: str, code: int, why: str, tmp_path: Path) -> None:
    with pytest.raises(DiscoveryError, match=why):
        discover_resources(asking(5, script(tmp_path / "gpus", reported_status, code)))


def test_missing_invalid_or_hanging_discovery_source_is_an_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(DiscoveryError, match=r"no addresses are configured: set a discoveryScript"):
        discover_resources(asking(1))
    with pytest.raises(DiscoveryError, match="cannot be run: No such file"):
        discover_resources(asking(1, tmp_path / "none"))
    (tmp_path / "odd").write_text("{")
    for path, why in (("none", "No such file"), ("odd", "not valid JSON")):
        with pytest.raises(DiscoveryError, match=why):
            discover_resources(asking(1, **{"spark.worker.resourcesFile": str(tmp_path / path)}))
    monkeypatch.setattr(discovery, "SCRIPT_S", 0.2)
    hangs = script(tmp_path / "hangs", "")
    hangs.write_text("#!/bin/sh\nsleep 60 & sleep 60\n")
    with pytest.raises(DiscoveryError, match=r"timed out after 0\.2 s"):
        discover_resources(asking(1, hangs))


def test_worker_does_not_start_without_its_configured_gpus(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    given = settings(tmp_path, 1, resource_requests=asking(1, script(tmp_path / "gpus", FOUR, 9)).resource_requests)
    assert asyncio.run(run_worker(given)) == 2
    assert "exit code 9" in caplog.text


async def test_driver_keeps_its_addresses_across_worker_restarts(tmp_path: Path) -> None:
    """The addresses also survive a journal loss, and the next process with the same address waits for the driver to exit."""
    master = await Master().start()
    given = settings(tmp_path, master.port, resources=GPUS)
    lasts = shell(f"cat $SPARKD_RESOURCES_FILE > {tmp_path}/resources-seen; while [ ! -e {tmp_path}/go ]; do sleep 0.05; done")
    async with working(given, "leave") as worker:
        assert (await master.registered()).worker.resources == GPUS
        master.send(wire.LaunchDriver(master.epoch, ref(), lasts, {"gpu": ("1", "2")}))
        assert (await master.report("RUNNING")).resources == {"gpu": ("1", "2")}
        await until(lambda: (tmp_path / "resources-seen").exists() and (tmp_path / "resources-seen").read_text())
        assert [report.resources for report in worker.running_processes()] == [{"gpu": ("1", "2")}]
    assert json.loads((tmp_path / "resources-seen").read_text()) == [
        {"id": {"componentName": "spark.driver", "resourceName": "gpu"}, "addresses": ["1", "2"]}
    ]
    for times in (2, 3):
        async with working(given, "leave"):
            register = await master.registered(times)
            assert [reported.resources for reported in register.processes] == [{"gpu": ("1", "2")}]
        find_worker_directories(tmp_path).journal_file.unlink()
    async with working(given):
        await master.registered(4)
        second = ref(1, "driver-2")
        master.send(wire.LaunchDriver(master.epoch, second, command("touch", str(tmp_path / "second")), {"gpu": ("2",)}))
        await master.report("RUNNING", second)
        await asyncio.sleep(0.3)
        assert not (tmp_path / "second").exists()
        (tmp_path / "go").touch()
        await master.report("FINISHED", second)
        assert (tmp_path / "second").exists()
    await master.stop()


async def test_driver_is_requeued_if_its_address_no_longer_exists(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(settings(tmp_path, master.port, resources=GPUS)):
        await master.registered()
        master.send(wire.LaunchDriver(master.epoch, ref(), command("true"), {"gpu": ("2", "3")}))
        assert (await master.report("SUBMITTED")).message == "this worker no longer has gpu 3"
    await master.stop()


async def test_executor_receives_a_resources_file_as_in_spark(tmp_path: Path) -> None:
    homes = {"spark_home": spark_homes.spark_home(tmp_path / "spark", "4.0"), "java_home": spark_homes.java_home(tmp_path / "java")}
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port, resources=GPUS, **homes)):
        await master.registered()
        master.send(wire.LaunchExecutor(master.epoch, EXECUTOR, 1, 2, 512, spark_homes.application("4.0"), {"gpu": ("0",)}))
        path = tmp_path / "work/app-1/0/arguments"
        arguments = (await until(lambda: path.read_text() if path.exists() else "")).splitlines()
        assert arguments[-2] == "--resourcesFile"
        assert json.loads(Path(arguments[-1]).read_text()) == [
            {"id": {"componentName": "spark.executor", "resourceName": "gpu"}, "addresses": ["0"]}
        ]
    await master.stop()


def test_python_and_jvm_drivers_receive_the_resources_file_as_a_property() -> None:
    from sparkd.processes.launching import launch

    place = launch.LaunchContext("w1", private="/p")
    held = {"gpu": ("0",)}
    python = launch.build_driver_launch(ref(), DriverDescription("python", resource="/a.py"), place, "/a.py", None, held)
    assert "spark.driver.resourcesFile=/p/resources.json\n" in python.files["spark.properties"]
    jvm = launch.build_driver_launch(ref(), DriverDescription("jvm", main_class="Main"), place, "/a.jar", None, held)
    assert '"-Dspark.driver.resourcesFile=/p/resources.json"' in jvm.files["java.options"]
    assert json.loads(jvm.files["resources.json"])[0]["addresses"] == ["0"]
