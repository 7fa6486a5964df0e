"""Rewrite the Ansible commands that messages suggest, so that the user can copy and run them.

Messages are written for a git checkout, as in ``ansible-playbook playbooks/start.yml``. In an installed collection, the path is replaced
with the playbook's fully qualified name. If the user passed an inventory with ``-i``, that option is added to the command.
"""

from __future__ import annotations

import re
import shlex
from pathlib import Path
from typing import Any

from ansible import constants, context

COLLECTION = "spark_ha.standalone"
ROOT = Path(__file__).resolve().parents[2]

_PLAYBOOK = re.compile(r"(?<![\w./-])(?:playbooks/(\w+(?:/\w+)*)|(site))\.yml\b")
_PROGRAM = re.compile(r"\b(ansible-playbook (?=playbooks/|site\.yml)|ansible (?=\S+ -[abm] ))")


def is_installed_collection(root: Path = ROOT) -> bool:
    """Return whether the collection was installed by ansible-galaxy. A checkout has no manifest."""
    return (root / "MANIFEST.json").is_file()


def rewrite_ansible_commands(text: str, full_names: bool, inventory: str) -> str:
    """Return the text with the inventory options added to its commands and, if ``full_names`` is set, with qualified playbook names."""
    if inventory:
        text = _PROGRAM.sub(lambda found: f"{found[1]}{inventory} ", text)
    return _PLAYBOOK.sub(lambda found: f"{COLLECTION}.{(found[1] or found[2]).replace('/', '.')}", text) if full_names else text


def make_commands_runnable(value: Any, inventory: bool = True) -> Any:
    """Rewrite the Ansible commands in a string so that they work for this installation and inventory.

    Lists and mappings are processed recursively. With ``inventory=False``, this run's ``-i`` options are not added.
    """
    if isinstance(value, dict):
        return {key: make_commands_runnable(below, inventory) for key, below in value.items()}
    if isinstance(value, list):
        return [make_commands_runnable(below, inventory) for below in value]
    return (
        rewrite_ansible_commands(value, is_installed_collection(), _inventory_cli_options() if inventory else "")
        if isinstance(value, str)
        else value
    )


def _inventory_cli_options() -> str:
    """Return this run's ``-i`` options, or an empty string if the inventory is set in ansible.cfg or the environment."""
    sources = list(context.CLIARGS.get("inventory") or [])
    return (
        ""
        if sources == list(constants.DEFAULT_HOST_LIST)
        else " ".join(f"-i {shlex.quote(_relative_to_working_directory(source))}" for source in sources)
    )


def _relative_to_working_directory(source: str) -> str:
    """Return a path relative to the working directory if it lies below that directory."""
    path = Path(source)
    return str(path.relative_to(Path.cwd())) if path.is_absolute() and path.is_relative_to(Path.cwd()) else source
