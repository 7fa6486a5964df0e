"""Find where a variable's values are defined, in order to read the text that the user wrote and to detect vault encryption."""

import ast
import contextlib
import datetime
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import yaml
from ansible import context
from ansible._internal._datatag._tags import Origin  # Ansible has no public API for the file position (origin) of a value.
from ansible.errors import AnsibleError
from ansible.parsing.vault import EncryptedString
from jinja2 import Environment, TemplateSyntaxError, nodes

from ..module_utils.install.settings.secret_keys import Secret, is_common_non_secret_value

_JINJA = Environment(extensions=["jinja2.ext.do", "jinja2.ext.loopcontrols"])  # noqa: S701 - Nothing is rendered.
_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_VAULT_HEADER = b"$ANSIBLE_VAULT"
#: References to these Ansible variables are not traced. They are large, and their content does not come directly from the user's files.
_NOT_FOLLOWED = ("hostvars", "groups", "ansible_facts")

type Steps = tuple[Any, ...]
type Position = tuple[int, int]


@dataclass(frozen=True)
class Leaf:
    """One scalar value that a variable contains or refers to.

    ``path`` is the name of the variable that defines the value, followed by the mapping keys that lead to the value.
    ``referenced`` is true if the value was reached through a template expression, such as ``{{ other }}``.
    """

    path: Steps
    value: Any
    referenced: bool

    @property
    def source_position(self) -> Any:
        """The file position of the value.

        Ansible records no position for booleans, or for numbers in JSON. For these values, the position of the mapping key is used.
        """
        return Origin.get_tag(self.value) or Origin.get_tag(self.path[-1])


def collect_scalar_values(name: str, scope: Mapping[str, Any]) -> list[Leaf]:
    """Return the untemplated scalars of a variable and of the variables that its templates refer to."""
    found: list[Leaf] = []
    seen: set[Steps] = {(name,)}

    def collect_nested_scalars(path: Steps, value: Any, referenced: bool) -> None:
        if isinstance(value, Mapping):
            for key, below in value.items():
                collect_nested_scalars((*path, key), below, referenced)
        elif isinstance(value, list | tuple):
            for below in value:
                collect_nested_scalars(path, below, referenced)
        else:
            found.append(Leaf(path, value, referenced))
            for steps in _template_variable_references(str(value)) if _is_template(value) else ():
                if steps not in seen and steps[0] in scope and steps[0] not in _NOT_FOLLOWED:
                    seen.add(steps)
                    collect_nested_scalars(*_follow_nested_keys(steps, scope), True)

    collect_nested_scalars(*_follow_nested_keys((name,), scope), False)
    return found


def _is_template(value: Any) -> bool:
    return isinstance(value, str) and ("{{" in value or "{%" in value)


def _follow_nested_keys(steps: Steps, scope: Mapping[str, Any]) -> tuple[Steps, Any]:
    """Look up the nested keys `steps` in `scope`, stopping at the first missing key. Return the keys found and the value reached."""
    path: Steps = ()
    value: Any = scope
    for step in steps:
        if not isinstance(value, Mapping) or step not in value:
            break
        # Ansible tags mapping keys with their file position, but booleans and numbers may have no such tag. For these values, store the
        # tagged key object from the mapping in `path`. The string `step` is equal to that key but has no tag.
        path += (next(key for key in value if key == step) if isinstance(value[step], int | float) else step,)
        value = value[step]
    return path, value


@cache
def _template_variable_references(template: str) -> tuple[Steps, ...]:
    """Return the variables that a template reads, with their constant keys. For example, ``{{ a.b }}`` gives ``("a", "b")``."""
    try:
        return tuple(_variable_access_paths(_JINJA.parse(template)))
    except TemplateSyntaxError:
        return ()


def _variable_access_paths(node: nodes.Node) -> Iterator[Steps]:
    steps: list[Any] = []
    while isinstance(node, nodes.Getattr | nodes.Getitem):
        if isinstance(node, nodes.Getattr):
            steps.insert(0, node.attr)
        else:
            steps.insert(0, node.arg.value if isinstance(node.arg, nodes.Const) else None)
            yield from _variable_access_paths(node.arg)
        node = node.node
    if isinstance(node, nodes.Name):
        skipped = {"hostvars": 2, "vars": 1, "cluster_option": 1}.get(node.name, 0)
        yield (node.name, *steps)[skipped:] or (node.name,)
    elif isinstance(node, nodes.Call):
        constants = [argument.value for argument in node.args if isinstance(argument, nodes.Const)]
        if constants[:1] in (["vars"], ["ansible.builtin.vars"]):
            yield from ((name, *steps) for name in constants[1:])
    for child in node.iter_child_nodes():
        yield from _variable_access_paths(child)


class Sources:
    """Reads the files that define variables, each at most once."""

    def __init__(self, loader: Any) -> None:
        self._loader = loader
        self._texts: dict[str, list[str]] = {}
        self._lines: dict[str, list[str]] = {}
        self._scalars: dict[str, dict[Position, str]] = {}
        self._encrypted: dict[str, bool] = {}

    def is_encrypted(self, leaf: Leaf) -> bool:
        """Return whether a value is encrypted with Ansible Vault, either inline or because its whole file is encrypted."""
        if isinstance(leaf.value, EncryptedString):
            return True
        path = leaf.source_position.path if leaf.source_position else None
        if path and path not in self._encrypted:
            self._encrypted[path] = False
            # Open only regular files. The path may be a named pipe that Ansible has already read, and opening it again would block.
            if Path(path).is_file():
                with contextlib.suppress(OSError), Path(path).open("rb") as file:
                    self._encrypted[path] = file.read(len(_VAULT_HEADER)) == _VAULT_HEADER
        return bool(path and self._encrypted[path])

    def decrypt_secret_values(self, found: list[Leaf]) -> frozenset[str]:
        """Return the plain text of the vault-encrypted values in `found`.

        A fully encrypted file may also contain ordinary settings. Its harmless values, such as booleans and small numbers, are omitted.
        """
        texts = set()
        for leaf in found:
            if leaf.value is not None and not _is_template(leaf.value) and self.is_encrypted(leaf):
                # Ignore a value that cannot be decrypted. It may belong to an unused template branch, so the run may not need it.
                with contextlib.suppress(AnsibleError):
                    if isinstance(leaf.value, EncryptedString) or not is_common_non_secret_value(str(leaf.value)):
                        texts.add(str(leaf.value).strip())
        return frozenset(texts - {""})

    def find_literal_source_text(self, leaf: Leaf) -> str | None:
        """Return a number, boolean or date exactly as the user wrote it, such as "3.10" for the float 3.1.

        Return None for other types, or if the text cannot be found.
        """
        origin = leaf.source_position
        if origin is None or not isinstance(leaf.value, int | float | datetime.date):
            return None
        for text in self._read_source_texts(origin.path or ""):
            if origin.col_num:
                candidates = [self._index_scalars_by_position(text).get((origin.line_num, origin.col_num), "")]
            else:
                # Ansible records no column for INI files and no line for JSON, so search the text for the assignment.
                lines = self._split_lines_cached(text)[origin.line_num - 1 : origin.line_num] if origin.line_num else [text]
                assigned = rf"""(?<![\w.]){re.escape(str(leaf.path[-1]))}["']?\s*[=:]\s*["']?(\[[^\]]*|[\w.+-]+)"""
                candidates = re.findall(r"[\w.+-]+", " ".join(re.findall(assigned, "".join(lines))))
            for candidate in candidates:
                with contextlib.suppress(ValueError, SyntaxError, yaml.YAMLError):
                    if str(yaml.load(candidate, _LOADER) if origin.col_num else ast.literal_eval(candidate)) == str(leaf.value):  # noqa: S506
                        return candidate
        return None

    def _read_source_texts(self, path: str) -> list[str]:
        """Return a list with the decrypted text of a file. If `path` is empty, return the -e options that contain inline YAML or JSON."""
        if path not in self._texts:
            self._texts[path] = [] if path else [str(text) for text in context.CLIARGS.get("extra_vars", ()) if text.startswith("{")]
            if path and Path(path).is_file():
                with contextlib.suppress(AnsibleError):
                    self._texts[path] = [str(self._loader.get_text_file_contents(path))]
        return self._texts[path]

    def _split_lines_cached(self, text: str) -> list[str]:
        if text not in self._lines:
            self._lines[text] = text.splitlines()
        return self._lines[text]

    def _index_scalars_by_position(self, text: str) -> dict[Position, str]:
        """Map (line, column) positions in a YAML document to scalar text. A mapping value is also listed under its key's position."""
        if text not in self._scalars:
            found = self._scalars[text] = {}
            pending, seen = [], set()
            with contextlib.suppress(yaml.YAMLError):
                pending.append(yaml.compose(text, _LOADER))
            while pending:
                node = pending.pop()
                if isinstance(node, yaml.ScalarNode):
                    found[_yaml_node_position(node)] = node.value
                elif isinstance(node, yaml.CollectionNode) and node not in seen:
                    seen.add(node)
                    for key, value in node.value if isinstance(node, yaml.MappingNode) else ():
                        if isinstance(value, yaml.ScalarNode):
                            found[_yaml_node_position(key)] = value.value
                    pending += [value for _, value in node.value] if isinstance(node, yaml.MappingNode) else node.value
        return self._scalars[text]


def _yaml_node_position(node: yaml.Node) -> Position:
    return node.start_mark.line + 1, node.start_mark.column + 1


def wrap_secret_values(value: Any, secrets: frozenset[str]) -> Any:
    """Return a copy of `value` in which every scalar that contains one of the strings in `secrets` is wrapped in a Secret."""
    if not secrets:
        return value
    if isinstance(value, Mapping):
        return {key: wrap_secret_values(below, secrets) for key, below in value.items()}
    if isinstance(value, list | tuple):
        return [wrap_secret_values(below, secrets) for below in value]
    text = str(value).lower() if isinstance(value, bool) else str(value)
    # A short secret, such as the user name "spark", can occur by chance inside an unrelated value. Match it only as a whole word.
    patterns = (re.escape(secret) if len(secret) > 7 else rf"(?<![\w./-]){re.escape(secret)}(?![\w./-])" for secret in secrets)
    return Secret(text) if value is not None and re.search("|".join(patterns), text) else value


def wrap_vault_values(name: str, value: Any, scope: Mapping[str, Any], loader: Any) -> Any:
    """Return ``value``, the templated value of the variable ``name``, with every vault-encrypted part wrapped in a Secret."""
    return wrap_secret_values(value, Sources(loader).decrypt_secret_values(collect_scalar_values(name, scope)))
