"""The action plugin of all modules that fill the controller's download cache."""

from pathlib import Path
from typing import Any

from ansible.plugins.action import ActionBase


class DownloadAction(ActionBase):  # type: ignore[misc]
    """Passes the variable cluster_bundle (the offline bundle) to the module as its `bundle` option.

    A task that omits the option therefore still uses the bundle instead of the network.
    """

    _supports_async = True

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the module and return its result."""
        result: dict[str, Any] = super().run(tmp, task_vars)
        arguments = dict(self._task.args)
        bundle = arguments.pop("bundle") if "bundle" in arguments else self._templar.template((task_vars or {}).get("cluster_bundle", ""))
        if bundle:
            # Make the path absolute. The user means it relative to the working directory, but the module runs in the playbook's directory.
            arguments["bundle"] = str(Path(str(bundle)).expanduser().absolute())
        is_async = bool(self._task.async_val)
        try:
            return {**result, **self._execute_module(module_args=arguments, task_vars=task_vars, wrap_async=is_async)}
        finally:
            if not is_async:  # A background module removes its own directory.
                self._remove_tmp_path(self._connection._shell.tmpdir)
