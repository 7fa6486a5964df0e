"""Helpers for the tests that deploy the example inventory on new lab hosts."""

import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path
from urllib.parse import urlparse

import pytest

from sparkd.client import rest

ROOT = Path(__file__).parents[1]


def run(*command, cwd=ROOT):
    done = subprocess.run(list(map(str, command)), cwd=cwd, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-6000:] + done.stderr[-6000:]
    return done.stdout


def until(condition, what):
    for _ in range(1200):
        if found := condition():
            return found
        time.sleep(0.5)
    pytest.fail(f"timed out while waiting for {what}")


def copy_example(directory, lab_name, network, variables, checkout=ROOT):
    """Copy the example inventory into `directory`, and add the lab's settings and `variables`. All hosts mount /srv/shared."""
    inventory = shutil.copytree(checkout / "inventory/example", directory / "inventory")
    hosts = inventory / "hosts.yml"
    hosts.write_text(hosts.read_text().replace("192.0.2.", f"{network}."))
    keys = directory / ".lab" / lab_name
    lab_variables = {
        "lab_name": lab_name,
        "lab_subnet": f"{network}.0/24",
        "lab_volumes": [f"{keys}/shared:/srv/shared"],
        "ansible_ssh_private_key_file": f"{keys}/id_ed25519",
        "ansible_ssh_common_args": f"-o UserKnownHostsFile={keys}/known_hosts",
        "cluster_address": "{{ ansible_host | default(inventory_hostname) }}",
    }
    (inventory / "group_vars/all/test.json").write_text(json.dumps(lab_variables | variables))
    return inventory


def bundle_shell(script):
    """Return the prefix that runs a command in the environment of a client bundle's script."""
    return ["bash", "-c", '. "$0" && exec "$@"', str(script)]


def bundle_client(script):
    """Return a REST client with the settings of a client bundle's env.sh."""
    environ = run(*bundle_shell(script), sys.executable, "-c", "import json, os; print(json.dumps(dict(os.environ)))")
    return rest.connect("", json.loads(environ))


def committed_rows(output):
    """Return the JSON rows that a stream has committed to a directory, oldest first."""
    names = set()
    for log in output.glob("_spark_metadata/[0-9]*"):
        names |= {Path(urlparse(json.loads(line)["path"]).path).name for line in log.read_text().splitlines()[1:]}
    files = sorted((output / name for name in names), key=os.path.getmtime)
    return [json.loads(line) for path in files for line in path.read_text().splitlines()]
