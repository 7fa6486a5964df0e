"""Run the module service_probe. If the task passes an earlier result in `reuse`, return that result without contacting the host."""

from typing import Any

from ansible.plugins.action import ActionBase


class ActionModule(ActionBase):  # type: ignore[misc]
    """The module service_probe documents the arguments and the result."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return the state of the units."""
        result: dict[str, Any] = super().run(tmp, task_vars)
        args = self._task.args
        result["assignment"] = args.get("assignment") or {}
        if args.get("reuse"):
            return {**result, "changed": False, "units": args["reuse"]}
        forecast = (task_vars or {}).get("ansible_facts", {}).get("spark_ha_forecast", []) if self._task.check_mode else []
        arguments = {"units": args["units"], "forecast": list(forecast)}
        return {**result, **self._execute_module(module_name="service_probe", module_args=arguments, task_vars=task_vars)}
