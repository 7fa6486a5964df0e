"""The README's inventory and first job, for the tests that follow the README."""

import re
from pathlib import Path

import yaml

TEXT = (Path(__file__).resolve().parents[2] / "README.md").read_text()


def inventory() -> dict:
    return yaml.safe_load(re.search(r"(?s)```yaml\n(.*?)```", TEXT)[1])


def first_job() -> tuple[str, str]:
    """Return the first submission's command, and the output that the README shows."""
    return re.search(r"(?s)```sh\n(sparkd submit [^\n]*)\n```\s*```text\n(.*?)\n```", TEXT).groups()
