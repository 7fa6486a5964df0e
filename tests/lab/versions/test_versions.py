"""Projects, notebooks and Connect clients with their own Python and Spark versions."""

import json
import subprocess
import uuid

import pytest
import yaml
from client_runtimes import client_environ
from labs import GATEWAY, NETWORK, ROOT, run, until

from .pythons import PANDAS_FOR_3_15, inventory_entry, new_project, uv

SPARKD = ROOT / ".venv/bin/sparkd"


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    return new_project(tmp_path_factory.mktemp("newest"), "3.15", "pyspark", PANDAS_FOR_3_15, "pyarrow")


@pytest.fixture(scope="module")
def spark3_project(tmp_path_factory):
    return new_project(tmp_path_factory.mktemp("spark3"), "3.12", "pyspark==3.5.9", "pandas<3", "pyarrow")


def last_report(output):
    return json.loads([line for line in output.splitlines() if line.startswith("{")][-1])


def assert_udf_ran(report, python):
    assert report["python"].startswith(f"{python}.")
    assert (report["rows"], report["has_certificates"], report["zone"]) == (100, True, "Asia/Tokyo")


def final_state(lab, driver_id):
    until(lambda: lab.client.driver(driver_id)["state"] in ("FINISHED", "FAILED", "ERROR", "KILLED"), f"the end of {driver_id}")
    return lab.client.driver(driver_id)["state"]


def try_submit(lab, project, *options):
    command = lab.bundle_command(SPARKD, "submit", *options, "--project", ".", "--py", "report.py")
    return subprocess.run(command, cwd=project, capture_output=True, text=True)


def test_a_new_uv_project_has_the_same_versions_as_with_uv_run(lab, project):
    local = last_report(uv(project, "3.15", "run", "report.py"))
    remote = last_report(lab.submit("--follow", "--project", ".", "--py", "report.py", cwd=project))
    print(remote)
    assert_udf_ran(remote, "3.15")
    assert (remote["python"], remote["packages"]) == (local["python"], local["packages"])
    assert remote["cast"] == "error"


def test_a_project_that_is_locked_to_spark_3_gets_its_result(lab, spark3_project):
    output = lab.submit("--follow", "--spark-version", "3.5", "--project", ".", "--py", "report.py", cwd=spark3_project)
    report = last_report(output)
    assert_udf_ran(report, "3.12")
    assert (report["spark"], report["cast"]) == ("3.5.9", None)


def test_a_client_mode_session_runs_a_udf(lab, project):
    environment = client_environ(project / ".venv") | {"PYSPARK_SUBMIT_ARGS": f"--conf spark.driver.host={GATEWAY} pyspark-shell"}
    earlier = {application["id"] for application in lab.client.applications()}
    output = run(*lab.bundle_command("python3", "report.py"), cwd=project, env=environment)
    assert_udf_ran(last_report(output), "3.15")
    assert {application["id"] for application in lab.client.applications()} - earlier, "the session did not use the cluster"


def test_a_connect_client_runs_a_udf(lab, tmp_path):
    new_project(tmp_path, "3.15", "pyspark-client", PANDAS_FOR_3_15)
    environment = client_environ(tmp_path / ".venv")
    output = run(*lab.bundle_command("python3", "report.py", scripts=("connect.sh",)), cwd=tmp_path, env=environment)
    assert_udf_ran(last_report(output), "3.15")


def test_a_second_deployment_changes_nothing(lab):
    assert lab.play("site.yml").count("changed=0") == len(lab.hosts)


@pytest.mark.lab_last
def test_an_added_worker_has_all_versions(lab, project):
    groups = yaml.safe_load(lab.hosts_file.read_text())
    groups["all"]["hosts"]["spark-d"] = {"ansible_host": f"{NETWORK}.14"}
    groups["spark_workers"]["hosts"]["spark-d"] = {}
    lab.hosts_file.write_text(yaml.safe_dump(groups, sort_keys=False))
    lab.start_hosts()
    lab.play("playbooks/add_workers.yml", "-e", "new_workers=spark-d")
    assert [worker["state"] for worker in lab.client.workers()] == ["ALIVE"] * 4
    for version in ("3.12", "3.15"):
        command = f"/opt/spark-ha/packages/{version}/python3 -c 'import pandas, sys; print(sys.version)'"
        assert lab.on_host("spark-d", command).startswith(version)
    accepted = try_submit(lab, project, "--dry-run")
    assert accepted.returncode == 0 and "Using Python 3.15" in accepted.stderr, accepted.stderr


@pytest.mark.lab_last
def test_jobs_keep_their_python_through_an_update_a_removal_a_failover_and_a_retry(lab, project, spark3_project):
    jobs = {}
    for python, directory, options in (("3.15", project, ()), ("3.12", spark3_project, ("--spark-version", "3.5"))):
        gate = lab.shared_directory(uuid.uuid4().hex)
        program = ("--project", ".", "--py", "report.py", "--", f"/srv/shared/{gate.name}")
        jobs[python] = (lab.submit("--retries", "1", *options, *program, cwd=directory), gate)
        until((gate / "started").exists, "the first attempt")

    lab.set_variables({"python_extra_versions": [inventory_entry("3.12", members=("bin", "lib", "include"))]})
    lab.play("site.yml")
    lab.on_host(lab.leader(), "systemctl restart spark-master")

    for python, (driver_id, gate) in jobs.items():
        (gate / "fail").touch()
        assert final_state(lab, driver_id) == "FINISHED"
        first = json.loads((gate / "first.json").read_text())
        assert_udf_ran(first, python)
        assert last_report(run(*lab.bundle_command(SPARKD, "logs", driver_id))) == first

    rejected = try_submit(lab, project)
    assert rejected.returncode != 0 and "python_extra_versions" in rejected.stderr, rejected.stderr
