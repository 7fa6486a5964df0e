"""Tests that every variable that a role, playbook or template reads is defined. Ansible would detect that only at run time."""

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import yaml
from jinja2 import meta, nodes
from support import project
from support.project import ROOT

expressions = project.script("generate")

#: Ansible's magic variables. Names that start with ansible_ are also exempt from the check.
MAGIC = {"item", "omit", "hostvars", "groups", "group_names", "role_path", "playbook_dir"}
MAGIC |= {"inventory_hostname", "inventory_hostname_short", "inventory_dir"}
#: HostAction.render_template passes this variable to templates.
MAGIC |= {"computed"}
FUNCTIONS = {"lookup", "query", "q", "now", "range", "dict", "namespace"}
SET = {"ansible.builtin.set_fact", "set_fact"}


def options(node: nodes.Node) -> set[str]:
    """Return each x of `cluster_option.x`, which reads the variable x."""
    read = [each for each in [node, *node.find_all(nodes.Getattr)] if isinstance(each, nodes.Getattr)]
    return {each.attr for each in read if isinstance(each.node, nodes.Name) and each.node.name == "cluster_option"}


@cache
def read(text: str) -> set[str]:
    """Return the variables that a template needs.

    Variables that are guarded by default() or `is defined` are optional, unless they are private (leading underscore). Names with two
    leading underscores are task results. They also count inside strings, as in `map('extract', hostvars, '__drill_latch')`.
    """
    tree = expressions.JINJA.parse(text)
    optional = {"_"}
    for node in tree.find_all((nodes.Filter, nodes.Test)):
        if node.name in {"default", "d", "defined", "undefined"}:
            names = {name.name for name in [node.node, *node.node.find_all(nodes.Name)] if isinstance(name, nodes.Name)}
            optional |= {name for name in names - {"cluster_option"} if not name.startswith("_")} | options(node.node)
    needed = {name for name in (meta.find_undeclared_variables(tree) | options(tree)) - optional if not name.startswith("ansible_")}
    return (needed - MAGIC - FUNCTIONS) | set(re.findall(r"\b__[a-z]\w+", text))


def given(value: Any) -> Iterator[str]:
    """Yield the variables that a parsed YAML value defines through vars, register, set_fact or loop_control."""
    if isinstance(value, list):
        for below in value:
            yield from given(below)
    elif isinstance(value, dict):
        for key, below in value.items():
            if key == "vars" or key in SET:
                yield from below
            elif key in {"register", "loop_var", "index_var"}:
                yield below
            yield from given(below)


def load(*paths: Path) -> list[Any]:
    return [yaml.load(path.read_text(), yaml.CSafeLoader) for path in paths]


def renders(template: Path, root: Path) -> set[str]:
    """Return the roles that use a template. The template's name may contain the daemon implementation."""
    if template.parent != root and (root / "roles" / template.parent.name).is_dir():  # A clone may have the name of a role.
        return {template.parent.name}
    if f'render("{template.name}"' in (ROOT / "plugins/plugin_utils/install/spark_files.py").read_text():
        return {"spark"}
    stem = template.name.split(".")[0] + "."
    return {path.relative_to(root).parts[1] for path in root.glob("roles/*/*/**/*.yml") if f"/{stem}" in path.read_text()}


def undefined(root: Path) -> list[str]:
    """Return "file: name" for each variable that is read but never defined."""
    plays = [*root.glob("*.yml"), *root.glob("playbooks/**/*.yml")]
    tasks = {path: load(path)[0] for path in [*plays, *root.glob("roles/*/tasks/**/*.yml")]}
    everywhere = set(given(list(tasks.values())))
    own: dict[str, set[str]] = {}
    for role in root.glob("roles/*"):
        own[role.name] = {name for content in load(*role.glob("defaults/**/*.yml"), *role.glob("vars/**/*.yml")) for name in content or ()}
        for specification in load(*role.glob("meta/argument_specs.yml")):
            options = [entry.get("options") or {} for entry in specification["argument_specs"].values()]
            own[role.name] |= {name for each in options for name, option in each.items() if option.get("required")}
    # A role can also pass a variable to a single template through template_vars.
    everywhere |= {name for path in root.glob("roles/*/vars/**/*.yml") for name in re.findall(r"template_vars=\{'(\w+)'", path.read_text())}
    found = []
    for path in [*tasks, *root.glob("roles/*/defaults/**/*.yml"), *root.glob("roles/*/vars/**/*.yml"), *root.glob("templates/**/*.j2")]:
        relative = path.relative_to(root)
        mine = {relative.parts[1]} if relative.parts[0] == "roles" else renders(path, root)
        roles = {*mine, "cluster"} if mine and relative != expressions.OPTIONS_FILE else set(own)
        known = everywhere.union(*(own.get(role, set()) for role in roles))
        texts = [path.read_text()] if path.suffix == ".j2" else expressions.extract_jinja_templates(tasks.get(path) or load(path))
        found += [f"{relative}: {name}" for name in sorted(set().union(*map(read, texts)) - known)]
    return found


@pytest.mark.extra
@pytest.mark.filterwarnings("ignore:invalid escape sequence")  # Ansible accepts unescaped backslashes in templates.
def test_every_name_is_defined() -> None:
    assert undefined(ROOT) == []


PROJECT = {
    "roles/cluster/defaults/main.yml": "{shared: 1, cluster_option: {}}",
    "roles/thing/defaults/main.yml": "{thing_a: '{{ shared }}', thing_g: 1}",
    "roles/thing/vars/main.yml": "_thing_b: '{{ thing_a + thing_must + (thing_may | default(1)) }}'",
    "roles/thing/meta/argument_specs.yml": "argument_specs: {main: {options: {thing_must: {required: true}, thing_may: {}}}}",
    "roles/thing/tasks/main.yml": """
- command: echo {{ _thing_b }} {{ cluster_option.thing_g }}
  register: __thing_c
  until: __thing_c.rc == _thing_d
  vars: {_thing_d: 0}
- set_fact: {__thing_e: "{{ thing_turn }}"}
  when: hostvars[inventory_hostname].__thing_c.rc == 0
  loop: [1]
  loop_control: {loop_var: thing_turn}
- assert: {that: [__thing_e == 1, _thing_f]}
""",
    "playbooks/go.yml": "[{hosts: all, vars: {_thing_f: 1}, roles: [thing]}]",
    "templates/thing.j2": "{% for one in [thing_a] %}{{ one }}{% endfor %}",
}


@pytest.mark.parametrize(
    ("file", "definition", "name"),
    [
        ("roles/cluster/defaults/main.yml", "shared: 1", "shared"),
        ("roles/thing/defaults/main.yml", "thing_a:", "thing_a"),
        ("roles/thing/defaults/main.yml", "thing_g: 1", "thing_g"),
        ("roles/thing/vars/main.yml", "_thing_b:", "_thing_b"),
        ("roles/thing/meta/argument_specs.yml", "thing_must: {", "thing_must"),
        ("roles/thing/tasks/main.yml", "register: __thing_c", "__thing_c"),
        ("roles/thing/tasks/main.yml", "_thing_d: 0", "_thing_d"),
        ("roles/thing/tasks/main.yml", "__thing_e:", "__thing_e"),
        ("roles/thing/tasks/main.yml", "loop_var: thing_turn", "thing_turn"),
        ("playbooks/go.yml", "_thing_f: 1", "_thing_f"),
    ],
)
def test_removed_definition_is_reported(tmp_path: Path, file: str, definition: str, name: str) -> None:
    for relative, text in PROJECT.items():
        (tmp_path / relative).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / relative).write_text(text)
    assert undefined(tmp_path) == []
    (tmp_path / file).write_text(PROJECT[file].replace(definition, definition.replace(name, "other")))
    assert {line.partition(": ")[2] for line in undefined(tmp_path)} == {name}
