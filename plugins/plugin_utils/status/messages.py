"""Commands and phrases that the messages of several health rules share."""

import re
import shlex
from collections.abc import Mapping
from typing import Any

from .model import MASTER, Host

#: Matches a probe's error that TLS or the probe's credentials caused.
ACCESS_ERROR = re.compile(r"SSL\w*Error|HTTP 40[13]|run site\.yml")
INSTALL_ADVICE = "install the service: ansible-playbook site.yml"


def format_log_command(host: Host | None, unit: str) -> str:
    """Return the Ansible command that shows a unit's log on one host, or on all masters if ``host`` is None."""
    return f"ansible {host.name if host else MASTER} -b -a 'journalctl -u {unit} -n 100 --no-pager'"


def suggest_fix_for_down_service(host: Host, unit: str) -> str:
    """Return the fix for a service that does not respond, which depends on whether its unit is installed and running."""
    if host.unit_states.get(f"{unit}.service", {}).get("load") == "not-found":
        return INSTALL_ADVICE
    log = f"check the log: {format_log_command(host, unit)}"
    if host.is_unit_running(f"{unit}.service"):
        return f"the service is running, so wait a minute and try again; if it still does not respond, {log}"
    return f"start the service: ansible-playbook playbooks/start.yml; {log}"


def format_worker_reset_command(host: str, user: str, work_dir: str) -> str:
    """Return the command that resets a host's worker. Stopping the worker kills its drivers and executors."""
    reset = shlex.quote(f"sparkd reset-worker --work-dir {shlex.quote(work_dir)}")
    script = f"systemctl stop spark-worker && su - {user} -c {reset} && systemctl start spark-worker"
    quoted = re.sub(r'["$`\\]', r"\\\g<0>", script)
    return f'ansible {host} -b -m shell -a "{quoted}"'


def format_access_error(page: Mapping[str, Any]) -> str:
    """Return a suffix for a message with the probe's error, if TLS or the credentials caused that error."""
    error = str(page.get("error") or "")
    return f": {error}" if ACCESS_ERROR.search(error) else ""
