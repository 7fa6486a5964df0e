"""The base class of the action plugins that install and configure software on a host.

Ansible forks a process for each task, and copies all variables for each template lookup. Both are slow. To save time, these actions
combine several steps in one task and evaluate each variable at most once.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible.plugins.action import ActionBase
from ansible.template import Templar

from ..module_utils.install.downloads.artifacts import ArtifactError, redact_url_credentials, split_url_credentials, strip_url_secrets
from .install.software import host_state
from .origins import wrap_vault_values
from .probe_results import host_facts
from .provision import Provisioner, prepare_upload_directory
from .templates import render_template_file

#: The name of the fact that lists the files that earlier tasks would have changed in check mode. It is used to predict service restarts.
FORECAST = "spark_ha_forecast"
#: The name of the fact that lists other software's files that earlier tasks would have moved to the backup directory in check mode.
VACATED = "spark_ha_vacated"
#: The default maximum age of apt's package lists, in seconds.
APT_CACHE_VALID_S = 86400
#: The number of seconds without data after which a download from a mirror fails.
DOWNLOAD_TIMEOUT_S = 60

type Result = dict[str, Any]


class HostVariables(Mapping[str, Any]):
    """The variables of a task, each evaluated on first use.

    If the mapping `cluster_option` has an entry for a variable, that entry is used. It has the value converted to its declared type.
    """

    def __init__(self, templar: Templar, task_vars: Mapping[str, Any]) -> None:
        self._templar = templar
        self._raw = task_vars
        self.evaluated: dict[str, Any] = {}

    def __getitem__(self, name: str) -> Any:
        """Return the value of a variable. Raises AnsibleActionFail if it is undefined."""
        if name not in self.evaluated:
            if name not in self._raw:
                raise AnsibleActionFail(
                    f"{name} is undefined because the task that sets it was skipped. Run the playbook from its first task: "
                    "--start-at-task is not supported. Use --tags to run part of the playbook."
                )
            self.evaluated[name] = self._templar.template(self._raw["cluster_option"].get(name, self._raw[name]))
        return self.evaluated[name]

    # Mapping's own __contains__ and get expect a KeyError from __getitem__.
    def __contains__(self, name: object) -> bool:
        """Return whether a variable is defined, without evaluating it."""
        return name in self._raw

    def get(self, name: str, default: Any = None) -> Any:
        """Return the value of a variable, or `default` if it is undefined. An error in its template is still raised."""
        if name not in self:
            return default
        return self[name]

    def __iter__(self) -> Iterator[str]:
        """Iterate over the variable names."""
        return iter(self._raw)

    def __len__(self) -> int:
        """Return the number of variables."""
        return len(self._raw)


class StepFailedError(Exception):
    """A module failed. `result` is the module's result."""

    def __init__(self, result: Result) -> None:
        super().__init__(result.get("msg"))
        self.result = result


class HostAction(ActionBase):  # type: ignore[misc]
    """Calls `run_steps` and merges the changes and diffs of all modules into one task result."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> Result:
        """Return the merged result. The first failed step fails the task."""
        self.task_vars = task_vars or {}
        self.variables = HostVariables(self._templar, self.task_vars)
        self.result: Result = {**super().run(tmp, task_vars), "changed": False}
        try:
            self.run_steps()
        except StepFailedError as error:
            return {**self.result, **error.result, "changed": self.result["changed"]}
        except (ValueError, ArtifactError) as error:
            return {**self.result, "failed": True, "msg": str(error)}
        finally:
            self._remove_tmp_path(self._connection._shell.tmpdir)
        return self.result

    def run_steps(self) -> None:
        """Do the work of the action. Raise ValueError to fail the task with a message."""
        raise NotImplementedError

    def run_module(self, name: str, arguments: Mapping[str, Any]) -> Result:
        """Run a module on the host and return its result. Raises StepFailedError."""
        if self._task.check_mode and name == "spark_ha.standalone.host_files":
            arguments = {"vacated": self.task_vars.get("ansible_facts", {}).get(VACATED, []), **arguments}
        result: Result = self._execute_module(module_name=name, module_args=dict(arguments), task_vars=self.task_vars)
        if result.get("failed"):
            raise StepFailedError(result)
        self.result["changed"] |= bool(result.get("changed"))
        if diff := result.get("diff"):
            self.result.setdefault("diff", []).extend(diff if isinstance(diff, list) else [diff])
        # Pass the module's facts on to the task result. They include the discovered Python interpreter, so later tasks skip the discovery.
        facts = result.pop("ansible_facts", {})
        if self._task.check_mode and result.get("rewritten"):
            known = self.task_vars.get("ansible_facts", {}).get(FORECAST, [])
            facts[FORECAST] = list(dict.fromkeys([*known, *result["rewritten"]]))
        if facts:
            self.result.setdefault("ansible_facts", {}).update(facts)
        return result

    def run_read_only_command(self, command: str) -> tuple[int, str]:
        """Run a read-only shell command on the host, also in check mode, and return its exit code and output."""
        result = self._low_level_execute_command(command, sudoable=True)
        # Remove the "Connection closed" line that ssh prints after every command.
        errors = re.sub(r"(Shared c|C)onnection to \S+ closed\.", "", result["stderr"])
        return int(result["rc"]), f"{result['stdout']}\n{errors}"

    def render_template(self, template: str, /, **computed: Any) -> str:
        """Render a template from templates/. The template can read the keyword arguments from the variable `computed`."""
        return render_template_file(self._templar, template, {**self.task_vars, **self.variables.evaluated, "computed": computed})

    def ensure_host_files(self, files: Sequence[Mapping[str, Any]]) -> None:
        """Run the host_files module and report the paths that changed."""
        self.result["paths"] = self.run_module("spark_ha.standalone.host_files", {"files": files})["paths"]

    def ensure_account(self, account: host_state.Account, output: str, create_home: bool = True, join: bool = True) -> list[str]:
        """Create a user and its group if they are missing, and return the names of the steps that were needed.

        `output` is the output of the shell command from `host_state.account_lookup_command`.
        An existing user is corrected only if this project created it. Any other user keeps its home, shell and groups.
        With `join`, such a user is also added to `account.group`.
        """
        facts = host_facts(self.task_vars)
        surveyed = facts["foreign"] if facts else None
        steps = host_state.plan_account_steps(output, account, f"user:{account.user}" in surveyed["accounts"] if surveyed else None)
        if "group" in steps:
            self.create_group(account.group, account.gid)
        if "create" in steps or "correct" in steps:
            attributes: dict[str, Any] = {"group": account.group, "comment": account.comment, "home": account.home, "shell": account.shell}
            if "create" in steps and account.uid:
                attributes["uid"] = account.uid
            self.run_module("ansible.builtin.user", {"name": account.user, "system": True, "create_home": create_home, **attributes})
        if "join" in steps and join:
            self.result["changed"] = True
            if not self._task.check_mode:
                # Use gpasswd, because Ansible's user module cannot modify an account from a directory service such as LDAP.
                self.run_module("ansible.builtin.command", {"argv": ["gpasswd", "--add", account.user, account.group]})
        return steps

    def create_group(self, name: str, gid: int) -> None:
        """Create a system group that does not exist. If `gid` is 0, the host allocates an id."""
        arguments: dict[str, Any] = {"name": name, "system": True}
        if gid:
            arguments["gid"] = gid
        self.run_module("ansible.builtin.group", arguments)

    def install_packages(self, names: Sequence[str], cache_valid_time: int = APT_CACHE_VALID_S) -> None:
        """Install the missing packages, given by their Debian names, with the host's package manager."""
        Provisioner(self, self.task_vars, self.result, self._task.check_mode).install_packages(names, cache_valid_time)

    def install_archive(
        self, archive: Mapping[str, Any], dest: str, mirror: str = "", module: str = "artifact_unpack", **more: Any
    ) -> None:
        """Unpack an archive into `dest` on the host. `archive` has the keys name, path and sha256.

        Use the copy in the host's cache if there is one. Otherwise download the archive from `mirror`, or upload it if no mirror is set.
        """

        def unpack_archive_at_path(candidate: str) -> Result:
            arguments = {"dest": dest, "sha256": archive["sha256"], "candidates": [candidate], **more}
            return self.run_module(f"spark_ha.standalone.{module}", arguments)

        result, origin = unpack_archive_at_path(f"{self.variables['cluster_host_cache_dir']}/{archive['name']}"), "host cache"
        if result["needed"]:
            directory = prepare_upload_directory(self)
            copy = self._connection._shell.join_path(directory, archive["name"])
            if mirror:
                self._download_from_mirror(archive, mirror, directory, copy)
            else:
                self._transfer_file(archive["path"], copy)
                self._fixup_perms2((directory, copy), execute=False)
            result, origin = unpack_archive_at_path(copy), "mirror" if mirror else "upload"
            if result["needed"]:
                raise ValueError(
                    f"{archive['name']} could not be unpacked into {dest}: {'; '.join(result['problems'])}. "
                    f"Check the free space on the host. If {archive['path']} on the controller is damaged, delete it and run again."
                )
        if "source" in result:
            self.result["origin"] = origin
        if "msg" in result:
            self.result["msg"] = result["msg"]

    def mark_vault_values_as_secret(self, *names: str) -> None:
        """Give the type Secret to the values of these variables that are encrypted with Ansible Vault."""
        for name in names:
            self.variables.evaluated[name] = wrap_vault_values(name, self.variables[name], self.task_vars, self._loader)

    def _download_from_mirror(self, archive: Mapping[str, Any], mirror: str, directory: str, copy: str) -> None:
        url, login = split_url_credentials(f"{mirror.rstrip('/')}/{archive['name']}")
        arguments = {"url": url, "dest": copy, "tmp_dest": directory, "checksum": f"sha256:{archive['sha256']}"}
        if login:
            # Pass the login separately from the URL. Verbose output shows the URL but hides url_password.
            arguments |= {"url_username": login[0], "url_password": login[1]}
        try:
            self.run_module("ansible.builtin.get_url", {**arguments, "timeout": DOWNLOAD_TIMEOUT_S, "mode": "0600"})
        except StepFailedError as error:
            cause = str(error.result.get("response") or error.result.get("msg"))
            if mismatch := re.search(r"did not match \w+; it was (\w+)", cause):
                cause = f"its checksum is sha256:{mismatch[1]}, but the controller's archive has sha256:{archive['sha256']}"
            message = (
                f"{url} could not be used: {cause.rstrip('.')}. Copy {archive['path']} from the controller to the mirror, "
                f"correct spark_internal_mirror ({strip_url_secrets(mirror)}), or leave spark_internal_mirror empty to upload the archive."
            )
            # The URL may contain a password.
            raise ValueError(redact_url_credentials(message)) from None
