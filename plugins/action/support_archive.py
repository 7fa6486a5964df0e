"""Mask the secrets in the texts that the hosts have collected, and write them to one archive on the controller."""

import contextlib
import io
import json
import platform
import tarfile
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleActionFail, AnsibleError
from ansible.parsing.vault import EncryptedString
from ansible.release import __version__ as ansible_version

from ansible_collections.spark_ha.standalone.plugins.module_utils import atomic_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.secret_keys import find_secrets
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd import __version__
from ansible_collections.spark_ha.standalone.plugins.module_utils.support.masking import Masker
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.origins import Sources, collect_scalar_values
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import NO_PYTHON, lacks_python
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.text import render_report

#: The prefixes of the inventory variables whose values can reach a host's configuration or logs.
PREFIXES = ("spark", "zookeeper_", "certificates_", "java_", "python_", "scala_", "ssh_trust_", "ansible_password", "ansible_become_pass")


class ActionModule(DocumentedAction):
    """The module of the same name documents the arguments."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Write the archive. A host without a result is listed with the reason."""
        path = Path(args["path"]).expanduser().resolve()
        texts: dict[str, str] = {}
        secrets: set[str] = set()
        missing, sources = [], Sources(self._loader)
        for host in variables["ansible_play_hosts_all"]:
            scope = variables["hostvars"].raw_get(host)
            result = scope.get("__support") or {"msg": "an earlier task failed"}
            secrets.update(result.get("secrets", ()), self._inventory_secrets(scope, variables["hostvars"][host], sources))
            texts |= {f"hosts/{host}/{name}": text for name, text in result.get("files", {}).items()}
            if "files" not in result:
                missing.append(f"{host}: {NO_PYTHON if lacks_python(result) else result.get('msg')}")
        texts["controller.txt"] = f"spark-ha {__version__}, ansible-core {ansible_version}, Python {platform.python_version()}\n"
        if missing:
            texts["missing-hosts.txt"] = "\n".join([*missing, ""])
        report = variables.get("__status_report", {}).get("report")
        if report:
            texts["status.txt"] = render_report(report) + "\n"
        masker = Masker(secrets)
        files = {name: masker.mask_text(text) for name, text in texts.items()}
        if report:
            files["status.json"] = json.dumps(masker.mask_json_data(report), indent=2) + "\n"
        if missing:
            self._display.warning(f"The archive has no data from these hosts:\n{files['missing-hosts.txt'].strip()}")
        if self._task.check_mode:
            return {"changed": True, "msg": f"would write {path}"}
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            atomic_files.write(path, _build_tar_archive(files), 0o600)
        except OSError as error:
            raise AnsibleActionFail(f"support_file={path} cannot be written: {error.strerror}. Choose another path.") from error
        return {
            "changed": True,
            "msg": f"Wrote {path}. It contains the names of hosts, users and applications; review it before you share it.",
        }

    def _inventory_secrets(self, scope: Mapping[str, Any], templated: Mapping[str, Any], sources: Sources) -> Iterator[str]:
        """Yield the values of a host's variables that are encrypted, or that are secrets because of their names or formats."""
        for name in (name for name in scope if name.startswith(PREFIXES)):
            found = collect_scalar_values(name, scope)
            if not self._loader._vault.secrets and any(isinstance(leaf.value, EncryptedString) for leaf in found):
                raise AnsibleActionFail(f"{name} is encrypted, so its value cannot be masked. Provide the password with --ask-vault-pass.")
            yield from sources.decrypt_secret_values(found)
            with contextlib.suppress(AnsibleError):  # The variable may depend on facts or on a role's defaults.
                yield from find_secrets(name, templated[name])


def _build_tar_archive(files: Mapping[str, str]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w:gz") as archive:
        for name, text in sorted(files.items()):
            entry, content = tarfile.TarInfo(f"support/{name}"), text.encode(errors="replace")
            entry.size, entry.mtime = len(content), int(time.time())
            archive.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()
