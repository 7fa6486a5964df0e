"""The README's inventory on hosts that resemble Ubuntu 26.04: sudo-rs with a password, Rust's coreutils and an active firewall."""

import secrets
from pathlib import Path

import pytest
from labs import NETWORK, Scenario, run
from support import readme

FIREWALLS = {"spark-a": "ufw", "spark-b": "firewalld", "spark-c": "firewalld"}


@pytest.fixture(scope="package")
def scenario():
    inventory = readme.inventory()
    variables = inventory.pop("all")["vars"] | {"lab_distribution": "debian-13", "lab_memory": "6g"}
    groups = {name: group["hosts"] for name, group in inventory.items()}
    # This machine cannot resolve the README's host names.
    groups["all"] = {host: {"ansible_host": f"{NETWORK}.{number}"} for number, host in enumerate(FIREWALLS, 11)}
    return Scenario("new-ubuntu", variables, groups, example=None)


@pytest.fixture(scope="package", autouse=True)
def with_password(lab):
    """Convert the hosts, and return the option that replaces -K in a run without a terminal."""
    password_file = lab.directory / "sudo-password"
    if not password_file.exists():  # A kept lab is already converted.
        password = secrets.token_hex(8)
        script = Path(__file__).with_name("convert-host.sh").read_text()
        for host, firewall in FIREWALLS.items():
            run("podman", "exec", "--interactive", host, "sh", "-s", firewall, password, input=script)
        password_file.write_text(password)
    return f"--become-password-file={password_file}"
