"""With `-e status_format=json` only the JSON document goes to standard output. Ansible's own output goes to standard error.

This allows `ansible-playbook playbooks/status.yml -e status_format=json | jq .leader`.
"""

from __future__ import annotations

import sys
from typing import Any

from ansible import context
from ansible.parsing.dataloader import DataLoader
from ansible.plugins.callback import CallbackBase
from ansible.utils.vars import load_extra_vars

DOCUMENTATION = r"""
name: json_on_stdout
type: aggregate
short_description: Reserve standard output for the JSON document of the playbook status
description:
  - Does nothing unless the extra variable status_format is json.
author: spark-ha contributors (!UNKNOWN)
requirements:
  - named in callbacks_enabled of ansible.cfg
"""


class CallbackModule(CallbackBase):  # type: ignore[misc]
    """Prints the field stdout_document of a task result to the original standard output."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "json_on_stdout"
    CALLBACK_NEEDS_ENABLED = True

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self._stdout: Any = None
        if context.CLIARGS.get("extra_vars") and load_extra_vars(DataLoader()).get("status_format") == "json":
            self._stdout, sys.stdout = sys.stdout, sys.stderr

    def _print_json_document(self, result: Any) -> None:
        document = result.result.get("stdout_document")
        if self._stdout and document:
            print(document, file=self._stdout, flush=True)

    def v2_runner_on_ok(self, result: Any) -> None:
        """Print the JSON status report when the cluster is healthy."""
        self._print_json_document(result)

    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:  # noqa: ARG002 - Ansible's signature
        """Print the JSON status report when the cluster is unhealthy, which fails the task."""
        self._print_json_document(result)
