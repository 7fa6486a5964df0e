"""The scenarios of `make lab-test`. The release check and the release gate also read this table, so a new scenario needs only an entry."""

from dataclasses import dataclass


@dataclass(frozen=True)
class LabScenario:
    """A pytest run on new lab hosts."""

    description: str
    pytest_arguments: str
    #: The groups of scripts/bootstrap.
    tools: str = "check"
    needs_local_spark: bool = False
    #: Whether a program on this machine needs the hosts' Python or Java, which are those of the older Spark versions.
    needs_older_runtimes: bool = False
    #: The make variable, SEED or PREVIOUS_RELEASE, that the release scripts set and record with the result.
    variable: str = ""
    #: The stage of the release gate that runs the scenario. A scenario without a stage is a weekly part.
    gate_stage: str = ""
    #: False for a benchmark, and for a subset of another scenario.
    in_release_check: bool = True


SCENARIOS = {
    "example-upgrade": LabScenario(
        "Upgrade the example inventory of PREVIOUS_RELEASE while jobs run",
        "-s -x tests/lab/upgrade tests/lab/older_release",
        needs_older_runtimes=True,
        variable="PREVIOUS_RELEASE",
        gate_stage="upgrade",
    ),
    "faults": LabScenario(
        "Run five drills, one secret rotation and dead-host on the same lab",
        "-s -m 'not slow' tests/lab/faults",
        gate_stage="faults",
    ),
    "drills-recommended": LabScenario(
        "Run the drills that lose a host, a daemon or ZooKeeper",
        "-s tests/lab/faults/test_recommended_drills.py",
    ),
    "dead-host": LabScenario(
        "Test the recipes for streams and scheduled jobs when a host never returns",
        "-s tests/lab/faults/test_dead_host.py",
        in_release_check=False,
    ),
    "lost-writes": LabScenario(
        "Cut a driver's power before and after its append to Parquet and Delta Lake",
        "-s tests/lab/faults/test_lost_writes.py",
        tools="check java connectors",
    ),
    "running-work": LabScenario(
        "Rotate secrets, restart and restore the cluster while jobs run",
        "-s -x -m slow tests/lab/faults/test_running_work.py",
    ),
    "native-engine": LabScenario(
        "Test a native job through a spill and the loss of a host",
        "-s tests/lab/faults/test_native.py",
    ),
    "pipeline-soak": LabScenario(
        "Count the rows of a schedule and a stream in 30 minutes of faults (SEED=1)",
        "-s tests/lab/faults/test_pipeline_soak.py",
        variable="SEED",
    ),
    "host-loss": LabScenario(
        "Measure the loss of a host and disk load (RUNS=1; needs cc)",
        "-s tests/lab/host_loss",
        tools="check java",
        needs_older_runtimes=True,
    ),
    "bench-stock": LabScenario(
        "Measure stock Spark through the crash, stop and power cut of host-loss",
        "-s tests/lab/stock_spark",
        tools="check java",
        needs_older_runtimes=True,
        in_release_check=False,
    ),
    "unattended": LabScenario(
        "Test cleanup, backups, heartbeats and idle sessions",
        "-s tests/lab/unattended",
        tools="check java",
        needs_older_runtimes=True,
    ),
    "versions": LabScenario(
        "Test extra Python and Spark versions, and job progress (needs micromamba)",
        "-s tests/lab/versions",
        tools="check java",
        needs_older_runtimes=True,
    ),
    "connectors": LabScenario(
        "Test S3, Iceberg, Delta Lake, Kafka and PostgreSQL (needs micromamba)",
        "tests/lab/connectors",
        tools="check java connectors",
        needs_older_runtimes=True,
    ),
    "damaged-hosts": LabScenario(
        "Test the diagnosis of firewalls, wrong names and failing services",
        "-s tests/lab/damaged_hosts",
        tools="check java",
        needs_local_spark=True,
    ),
    "changing-hosts": LabScenario(
        "Test package updates, an upgrade to Debian 13 and the replacement of a host",
        "-s -x tests/lab/changing_hosts",
        tools="check java",
        needs_local_spark=True,
        needs_older_runtimes=True,
    ),
    "new-ubuntu": LabScenario(
        "Deploy to hosts with sudo-rs, a sudo password and a firewall (needs micromamba)",
        "-s -x tests/lab/new_ubuntu",
    ),
    "keycloak": LabScenario(
        "Test single sign-on with Keycloak (needs Maven and oauth2-proxy)",
        "tests/lab/keycloak",
        tools="check java haproxy",
        needs_local_spark=True,
    ),
}


def scenario_arguments_for_make(name: str, seed: int, previous_release: str) -> list[str]:
    """Return the arguments of make that run a scenario for a release."""
    values = {"SEED": seed, "PREVIOUS_RELEASE": previous_release}
    arguments = ["lab-test", f"SCENARIO={name}"]
    variable = SCENARIOS[name].variable
    if variable:
        arguments.append(f"{variable}={values[variable]}")
    return arguments
