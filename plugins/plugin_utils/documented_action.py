"""Validate an action's arguments against the DOCUMENTATION of the module of the same name."""

import ast
import inspect
from collections.abc import Mapping
from pathlib import Path
from typing import Any, ClassVar

from ansible.module_utils.common.yaml import yaml_load
from ansible.plugins.action import ActionBase

MODULES = Path(__file__).parents[1] / "modules"


def validate_task_arguments(action: ActionBase, **extra: Mapping[str, Any]) -> dict[str, Any]:
    """Return the task's validated arguments with their defaults. Raises AnsibleActionFail.

    `extra` has additions to the documented options, such as `no_log` or choices that the code defines.
    """
    # Each forked task pays for this step. Parsing the module takes 1 ms, and unlike an import it loads none of the module's dependencies.
    module = ast.parse((MODULES / Path(inspect.getfile(type(action))).name).read_bytes())
    constants = {ast.unparse(node.targets[0]): node.value for node in module.body if isinstance(node, ast.Assign)}
    options = yaml_load(ast.literal_eval(constants["DOCUMENTATION"]))["options"]
    _, arguments = action.validate_argument_spec({name: {**option, **extra.get(name, {})} for name, option in options.items()})
    return dict(arguments)


class DocumentedAction(ActionBase):  # type: ignore[misc]
    """Validates the task's arguments and calls `execute`."""

    #: The `extra` arguments for `validate_task_arguments`.
    EXTRA_SPEC: ClassVar[Mapping[str, Mapping[str, Any]]] = {}

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return the result of `execute`, in which `changed` defaults to false."""
        super().run(tmp, task_vars)
        return {"changed": False, **self.execute(validate_task_arguments(self, **self.EXTRA_SPEC), task_vars or {})}

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Do the work of the action, given the validated arguments and the task's variables."""
        raise NotImplementedError
