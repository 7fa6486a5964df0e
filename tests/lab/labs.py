"""The class behind the fixture `lab`, and helpers for the scenarios. See "Lab scenarios" in docs/contributing/testing.md."""

import json
import os
import shlex
import shutil
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlparse

import pytest
import yaml

from sparkd.client import rest

ROOT = Path(__file__).resolve().parents[2]
#: The directory of Ansible and sparkd.
PROGRAMS = Path(sys.executable).parent
#: The name and the network differ from those of `make lab` and Molecule, so that their hosts are not affected.
LAB_NAME = "scenarios"
NETWORK = "192.168.91"
#: The hosts reach this machine at this address.
GATEWAY = f"{NETWORK}.1"
EXAMPLE_NETWORK = "192.0.2"
WAIT_TIMEOUT_S = 600


@dataclass(frozen=True)
class Scenario:
    """The differences between a scenario's inventory and the example inventory."""

    name: str
    #: These variables override the example's variables.
    variables: dict = field(default_factory=dict)
    #: Each entry maps a group to its hosts and their variables, and replaces the example's group of that name.
    groups: dict[str, dict] = field(default_factory=dict)
    #: The inventory to copy. None starts with an empty inventory, for hosts that run no cluster.
    example: Path | None = ROOT / "inventory/example"
    #: Additional bind mounts, as SOURCE:TARGET.
    volumes: tuple[str, ...] = ()


class Lab:
    """A scenario's hosts, inventory and client bundles. All hosts mount the directory `shared` at /srv/shared."""

    def __init__(self, scenario: Scenario, directory: Path):
        self.scenario = scenario
        self.directory = directory
        self.inventory = directory / "inventory"
        self.hosts_file = self.inventory / "hosts.yml"
        self.bundles = directory / "bundles"
        self._lab_dir = directory / ".lab" / LAB_NAME
        self.shared = self._lab_dir / "shared"
        self._client: rest.Client | None = None

    def write_inventory(self):
        """Write the scenario's inventory. A kept lab retains its hosts file, because a test may have replaced a host."""
        if not self.inventory.exists():
            self._copy_example()
        container_variables = {
            "lab_name": LAB_NAME,
            "lab_subnet": f"{NETWORK}.0/24",
            "lab_volumes": [f"{self.shared}:/srv/shared", *self.scenario.volumes],
            # The role lab generates the login key, and records the host keys.
            "ansible_ssh_private_key_file": f"{self._lab_dir}/id_ed25519",
            "ansible_ssh_common_args": f"-o UserKnownHostsFile={self._lab_dir}/known_hosts",
            # This machine cannot resolve the hosts' names, so client bundles must have addresses.
            "cluster_address": "{{ ansible_host | default(inventory_hostname) }}",
        }
        self._variables_file.write_text(json.dumps(container_variables | self.scenario.variables, indent=2))

    def _copy_example(self):
        self._variables_file.parent.mkdir(parents=True)
        groups = {}
        if self.scenario.example:
            shutil.copytree(self.scenario.example, self.inventory, dirs_exist_ok=True)
            groups = yaml.safe_load(self.hosts_file.read_text().replace(EXAMPLE_NETWORK, NETWORK))
        for name, hosts in self.scenario.groups.items():
            groups[name] = {"hosts": hosts}
        self.hosts_file.write_text(yaml.safe_dump(groups, sort_keys=False))

    @property
    def _variables_file(self) -> Path:
        # Ansible reads the files in alphabetical order, so this file overrides main.yml.
        return self.inventory / "group_vars/all/test.json"

    def set_variables(self, variables: dict):
        """Override inventory variables for all later playbook runs."""
        current = json.loads(self._variables_file.read_text())
        self._variables_file.write_text(json.dumps(current | variables, indent=2))

    @property
    def hosts(self) -> dict[str, str]:
        """The address of each host, by name."""
        hosts = yaml.safe_load(self.hosts_file.read_text())["all"]["hosts"]
        return {name: variables["ansible_host"] for name, variables in hosts.items()}

    def host_at(self, address: str) -> str:
        """Return the name of the host with an address, which may include a port."""
        names = {host_address: name for name, host_address in self.hosts.items()}
        return names[address.partition(":")[0]]

    def start_hosts(self):
        """Create the missing hosts, and start the stopped hosts."""
        self.play("playbooks/lab/up.yml")

    def stop_hosts(self):
        run(PROGRAMS / "ansible", "-i", self.inventory, "all", "-m", "meta", "-a", "reset_connection")
        run("podman", "stop", "--ignore", *self.hosts)

    def remove_hosts(self):
        """Remove the hosts of any scenario, their network, and the directory `shared`."""
        self.play("playbooks/lab/down.yml")

    def on_host(self, host: str, script: str) -> str:
        """Run a shell script as root on a host, and return its output."""
        return run("podman", "exec", host, "sh", "-ec", script)

    def shared_directory(self, name: str) -> Path:
        """Create /srv/shared/NAME with write access for all users, and return its path on this machine."""
        directory = self.shared / name
        directory.mkdir(exist_ok=True)
        directory.chmod(0o777)
        return directory

    def play(self, *arguments, checkout: Path = ROOT, succeeds: bool = True) -> str:
        """Run a checkout's playbook. Return the output as one line, because Ansible wraps messages."""
        return " ".join(self.play_verbatim(*arguments, checkout=checkout, succeeds=succeeds).split())

    def play_verbatim(self, *arguments, checkout: Path = ROOT, succeeds: bool = True) -> str:
        """Run a checkout's playbook, and return the output."""
        programs = programs_of(checkout)
        done = subprocess.run(
            [programs / "ansible-playbook", "-i", self.inventory, *arguments],
            cwd=checkout,
            env=os.environ | {"ANSIBLE_COLLECTIONS_PATH": f"{checkout}/collections", "PATH": f"{programs}:{os.environ['PATH']}"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        print("\nansible-playbook", *arguments, f"\n{done.stdout}")
        assert (done.returncode == 0) == succeeds, f"{arguments[0]} exited with {done.returncode}:\n{done.stdout[-6000:]}"
        return done.stdout

    def deploy(self, checkout: Path = ROOT):
        """Run site.yml, and write the client bundle of the user ada."""
        self.play("site.yml", checkout=checkout)
        self.write_bundle(checkout=checkout)

    def healthy_status(self) -> dict:
        """Return the report of status.yml, and fail if the cluster is unhealthy."""
        output = run(PROGRAMS / "ansible-playbook", "-i", self.inventory, "playbooks/status.yml", "-e", "status_format=json")
        status = json.loads(output)
        assert status["healthy"], status
        return status

    def write_bundle(self, user: str = "ada", checkout: Path = ROOT):
        self.bundles.mkdir(exist_ok=True)
        self.play("playbooks/client.yml", "-e", f"client_name={user} client_dir={self.bundles / user}", checkout=checkout)
        self._client = None  # The new bundle may list other masters.

    def bundle_command(self, *command, bundle: str = "ada", scripts: tuple[str, ...] = ("env.sh",)) -> list[str]:
        """Return a command line that sources a client bundle's scripts, and then runs `command`."""
        sources = "".join(f". {shlex.quote(str(self.bundles / bundle / name))} && " for name in scripts)
        return ["bash", "-c", f'{sources}exec "$@"', "bash", *map(str, command)]

    def submit(self, *arguments, cwd: Path = ROOT, bundle: str = "ada", checkout: Path = ROOT) -> str:
        """Run a checkout's `sparkd submit`, and return its output."""
        return run(*self.bundle_command(programs_of(checkout) / "sparkd", "submit", *arguments, bundle=bundle), cwd=cwd).strip()

    @property
    def client(self) -> rest.Client:
        """The REST client of the test's main thread."""
        if self._client is None:
            self._client = self.new_client()
        return self._client

    def new_client(self, bundle: str = "ada") -> rest.Client:
        """Return a REST client with the settings of a client bundle."""
        environ = run(*self.bundle_command(sys.executable, "-c", "import json, os; print(json.dumps(dict(os.environ)))", bundle=bundle))
        return rest.connect("", json.loads(environ))

    def leader(self) -> str:
        """Return the name of the leader's host."""
        self.client.workers()  # A request makes the client find the current leader.
        return self.host_at(self.client.leader[0])

    def driver_host(self, driver_id: str) -> str | None:
        """Return the name of a driver's host, or None while the driver has no worker."""
        address = self.client.driver(driver_id)["worker_address"]
        return self.host_at(address) if address else None


def programs_of(checkout: Path) -> Path:
    return PROGRAMS if checkout == ROOT else checkout / ".venv/bin"


def run(*command, cwd=ROOT, env=None, input="") -> str:
    """Run a command on this machine, and return its standard output. Fail if the command fails."""
    done = subprocess.run(list(map(str, command)), cwd=cwd, env=env, input=input, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-6000:] + done.stderr[-6000:]
    print(done.stderr[-2000:], end="")
    return done.stdout


def until(condition, what: str):
    """Wait until `condition` returns a true value, and return that value."""
    deadline = time.monotonic() + WAIT_TIMEOUT_S
    while time.monotonic() < deadline:
        result = condition()
        if result:
            return result
        time.sleep(0.5)
    pytest.fail(f"timed out after {WAIT_TIMEOUT_S} s while waiting for {what}")


def committed_rows(output):
    """Return the JSON rows that a stream has committed to a directory, oldest first."""
    names = set()
    for log in output.glob("_spark_metadata/[0-9]*"):
        try:
            entries = log.read_text().splitlines()[1:]
        except FileNotFoundError:
            continue  # Spark has deleted an old batch's log, whose entries are in a newer compact file.
        names |= {Path(urlparse(json.loads(line)["path"]).path).name for line in entries}
    files = sorted((output / name for name in names), key=os.path.getmtime)
    return [json.loads(line) for path in files for line in path.read_text().splitlines()]
