"""Measure what a deployment costs on lab hosts, for this checkout and for an earlier commit.

Rows: first (a first run on three hosts), unchanged (a run that changes nothing, at each --hosts), inventory (generated hosts, no lab).
CPU time is that of ansible-playbook and its child processes on the controller.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

import yaml

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
#: Two levels below the checkout, like inventory/lab, so that the lab's key is found in .lab/.
INVENTORY = ROOT / ".cache" / "bench-inventory"
SUBNET = "192.168.91"
SETTINGS = {
    "cluster_name": "bench",
    "lab_name": "bench",
    "lab_subnet": f"{SUBNET}.0/24",
    # Thirty hosts with the JVMs and the Python packages of the defaults would not fit on one machine.
    "cluster_secure": False,
    "spark_shuffle_service": False,
    "spark_class_archive": False,
    "spark_python_packages": [],
    # Many hosts share few cores.
    "lab_boot_timeout_s": 300,
    "ssh_trust_login_timeout_s": 120,
    "spark_worker_start_timeout_s": 300,
    "spark_master_start_timeout_s": 300,
    "zookeeper_start_timeout_s": 300,
}


@dataclass
class Run:
    wall_s: float
    cpu_s: float
    executions: dict[str, int]
    changed: int


def write_inventory(hosts: int) -> None:
    """Write an inventory of three ZooKeeper hosts, two of them masters. All hosts but the first are workers."""
    shutil.rmtree(INVENTORY, ignore_errors=True)
    variables = INVENTORY / "group_vars" / "all"
    variables.mkdir(parents=True)
    for name in ("login.yml", "sizes.yml"):
        shutil.copy(ROOT / "inventory/lab/group_vars/all" / name, variables)
    (variables / "main.yml").write_text(yaml.safe_dump(SETTINGS))
    addresses = {f"bench{number}": {"ansible_host": f"{SUBNET}.{10 + number}"} for number in range(1, hosts + 1)}
    (INVENTORY / "hosts.yml").write_text(yaml.safe_dump(groups(addresses), sort_keys=False))


def groups(hosts: dict[str, dict]) -> dict:
    names = list(hosts)
    members = {"zookeeper": names[:3], "spark_masters": names[:2], "spark_workers": names[1:]}
    return {"all": {"hosts": hosts}} | {group: {"hosts": {name: {} for name in some}} for group, some in members.items()}


def play(checkout: Path, playbook: str | Path, inventory: Path = INVENTORY) -> Run:
    """Run a playbook in a checkout. Exit with its output if it fails."""
    print(f"{checkout.name}: {Path(playbook).name}", file=sys.stderr, flush=True)
    with tempfile.NamedTemporaryFile("r") as counts:
        environ = os.environ | {
            "ANSIBLE_CONFIG": str(checkout / "ansible.cfg"),
            "ANSIBLE_COLLECTIONS_PATH": str(checkout / "collections"),
            "ANSIBLE_CALLBACK_PLUGINS": f"{checkout}/plugins/callback:{HERE}/callbacks",
            "BENCH_COUNTS": counts.name,
        }
        command = [str(Path(sys.executable).with_name("ansible-playbook")), "-i", str(inventory), str(playbook)]
        cpu_s, started = children_cpu_s(), time.monotonic()
        done = subprocess.run(command, cwd=checkout, env=environ, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if done.returncode:
            sys.exit(f"{playbook} failed in {checkout}:\n{done.stdout[-6000:]}{done.stderr[-2000:]}")
        return Run(time.monotonic() - started, children_cpu_s() - cpu_s, **json.load(counts))


def children_cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def row(what: str, value: float, reference: float | None = None, reference_name: str = "") -> None:
    comparison = f"{reference:8.2f} {reference_name}, ratio {value / reference:.2f}" if reference else ""
    print(f"{what:<66} {value:8.2f} {comparison}", flush=True)


def first_run(checkout: Path) -> Run:
    write_inventory(3)
    play(ROOT, "playbooks/lab/down.yml")
    play(ROOT, "playbooks/lab/up.yml")
    return play(checkout, "site.yml")


def unchanged_run(checkout: Path) -> Run:
    play(checkout, "site.yml")
    run = play(checkout, "site.yml")
    if run.changed:
        sys.exit(f"The second run of site.yml in {checkout} changed {run.changed} tasks.")
    return run


def measure_first(earlier: Path | None) -> None:
    before = first_run(earlier).wall_s if earlier else None
    row("first run on 3 hosts, downloads cached: seconds", first_run(ROOT).wall_s, before, earlier.name if earlier else "")


def measure_unchanged(earlier: Path | None, sizes: list[int]) -> None:
    """Compare the checkouts at the smallest size, and the larger sizes with the smallest."""
    smallest = None
    for hosts in sorted(sizes):
        write_inventory(hosts)
        play(ROOT, "playbooks/lab/up.yml")
        before = unchanged_run(earlier) if earlier and smallest is None else None
        run, worker, name = unchanged_run(ROOT), f"bench{hosts}", earlier.name if earlier else ""
        what = f"unchanged run on {hosts} hosts"
        row(f"{what}: task executions per plain worker", run.executions[worker], before and before.executions[worker], name)
        row(f"{what}: controller CPU seconds", run.cpu_s, before and before.cpu_s, name)
        row(f"{what}: seconds", run.wall_s, before and before.wall_s, name)
        row(f"{what}: controller CPU seconds per host", run.cpu_s / hosts, smallest, f"at {min(sizes)} hosts")
        smallest = smallest or run.cpu_s / hosts


def measure_inventory(scratch: Path) -> None:
    """Measure generated hosts with the example inventory's variables. Their addresses are reserved for benchmarks, and never contacted."""
    per_host_ms = None
    for hosts in (100, 1000):
        inventory = scratch / f"hosts-{hosts}"
        shutil.copytree(ROOT / "inventory/example/group_vars", inventory / "group_vars")
        addresses = {f"node{number}": {"ansible_host": f"198.18.{number // 250}.{number % 250 + 1}"} for number in range(hosts)}
        (inventory / "hosts.yml").write_text(yaml.safe_dump(groups(addresses), sort_keys=False))
        cpu_ms = 1000 * play(ROOT, HERE / "inventory.yml", inventory).cpu_s / hosts
        row(f"validation and topology of {hosts} generated hosts: CPU ms per host", cpu_ms, per_host_ms, "at 100 hosts")
        per_host_ms = cpu_ms


def export(revision: str, scratch: Path) -> Path:
    checkout = scratch / revision.replace("/", "-")
    checkout.mkdir()
    archive = subprocess.run(["git", "archive", revision], cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout
    subprocess.run(["tar", "-x", "-C", str(checkout)], input=archive, check=True)
    return checkout


def main() -> None:
    parser = argparse.ArgumentParser(prog="make bench-deploy", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    rows = ["first", "unchanged", "inventory"]
    parser.add_argument("--against", metavar="COMMIT", help="also measure this commit")
    parser.add_argument("--only", nargs="+", choices=rows, default=rows, help="the rows to measure (default: all)")
    parser.add_argument("--hosts", nargs="+", type=int, default=[12, 30], metavar="N", help="lab sizes, 4 to 200 (default: 12 30)")
    parser.add_argument("--keep", action="store_true", help=f"keep the lab; its inventory is {INVENTORY.relative_to(ROOT)}")
    given = parser.parse_args()
    if not all(4 <= hosts <= 200 for hosts in given.hosts):
        parser.error(f"--hosts {given.hosts}: each size must be between 4 and 200")
    with tempfile.TemporaryDirectory() as name:
        earlier = export(given.against, Path(name)) if given.against else None
        if "inventory" in given.only:
            measure_inventory(Path(name))
        try:
            if "first" in given.only:
                measure_first(earlier)
            if "unchanged" in given.only:
                measure_unchanged(earlier, given.hosts)
        finally:
            if INVENTORY.exists() and not given.keep:
                play(ROOT, "playbooks/lab/down.yml")


if __name__ == "__main__":
    main()
