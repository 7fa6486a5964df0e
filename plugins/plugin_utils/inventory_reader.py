"""Read the cluster hosts' variables into the plain data that preflight's inventory rules validate."""

import dataclasses
import re
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleError
from ansible.parsing.vault import EncryptedString
from ansible.template import Templar

from ..module_utils import option_values
from ..module_utils.install.downloads import spark_layout
from ..module_utils.install.settings import property_text
from ..module_utils.install.settings.secret_keys import Secret, find_secrets
from . import origins
from .preflight import lines as preflight_lines
from .preflight import literals as preflight_literals
from .preflight import model as preflight_model
from .preflight.template_cache import TemplateCache

ROOT = Path(__file__).resolve().parent.parent.parent


#: The Ansible connection variables that the validation rules read.
CONNECTION = ("ansible_host", "ansible_port", "ansible_connection")

#: Matches the name of an Ansible fact, such as ansible_hostname. It does not match variables such as ansible_host or ansible_user,
#: which are defined before facts are gathered.
FACT = re.compile(
    r"\bansible_(?!(?:user|host|port|connection|password|ssh\w*|become\w*|python_interpreter|play\w*|check_mode|version)\b)\w+"
)


@dataclass(frozen=True)
class Evaluated:
    """The result of templating one variable.

    ``plain`` is the templated value, and ``typed`` is that value converted to the declared type. ``error`` is set if templating failed.
    ``misread`` lists problems with unquoted values, such as a version 3.10 that YAML reads as 3.1.
    ``secrets`` has the strings to mask in messages. ``references`` names the other variables that the template reads.
    """

    plain: Any = None
    typed: Any = None
    error: str = ""
    needs_facts: bool = False
    misread: tuple[preflight_model.Problem, ...] = ()
    secrets: frozenset[str] = frozenset()
    references: frozenset[str] = frozenset()


class HostScope:
    """Templates the variables of one host."""

    def __init__(
        self,
        loader: Any,
        variables: dict[str, Any],
        specs: Mapping[str, Mapping[str, Any]],
        given: Container[str],
        sources: origins.Sources,
    ) -> None:
        self._loader = loader
        self._variables = variables
        self._specs = specs
        self._given = given
        self._sources = sources

    @cached_property
    def _templar(self) -> Templar:
        return Templar(loader=self._loader, variables=self._variables)

    def evaluate_variable(self, name: str) -> Evaluated:
        """Return a variable's value, or the reason why it cannot be templated."""
        spec = self._specs.get(name, {})
        leaves = origins.collect_scalar_values(name, self._variables) if spec and name in self._given else []
        references = frozenset(str(leaf.path[0]) for leaf in leaves if leaf.referenced)
        # A vault-encrypted file may also define ordinary settings, such as host names and versions. Masking those would make the error
        # messages useless. An encrypted value is therefore masked only if it is part of a dict option or is referenced by a template.
        secrets = self._sources.decrypt_secret_values([leaf for leaf in leaves if leaf.referenced or spec.get("type") == "dict"])
        try:
            value = _strip_ansible_tags(self._templar.template(self._variables[name]))
        except (AnsibleError, TypeError, ValueError, KeyError) as error:
            needs_facts = bool(FACT.search(f"{self._variables[name]} {error}"))
            reason = " ".join(str(error).split()) or type(error).__name__
            return Evaluated(error=reason, needs_facts=needs_facts, secrets=secrets, references=references)
        typed = _convert_to_declared_type(value, spec)
        misread = tuple(
            problem
            for literal in self._find_unquoted_literals(leaves)
            for problem in preflight_literals.check_unquoted_value(name, spec.get("type", "str"), typed, literal)
        )
        return Evaluated(value, typed, misread=misread, secrets=secrets.union(find_secrets(name, typed)), references=references)

    def _find_unquoted_literals(self, leaves: Iterable[origins.Leaf]) -> Iterator[preflight_literals.Literal]:
        """Yield each number, boolean and date together with the text that the user wrote. Skip a value if that text cannot be found."""
        for leaf in leaves:
            if typed := self._sources.find_literal_source_text(leaf):
                origin = leaf.source_position
                yield preflight_literals.Literal(
                    path=tuple(map(str, leaf.path)),
                    location=(f"{origin.path}:{origin.line_num}" if origin.line_num else origin.path) if origin.path else "the option -e",
                    typed=typed,
                    parsed=property_text.to_property_text(leaf.value),
                    referenced=leaf.referenced,
                    encrypted=self._sources.is_encrypted(leaf),
                    ini=bool(origin.line_num and not origin.col_num),
                )


class InventoryReader:
    """Templates the cluster hosts' variables with the defaults of all roles.

    After `read_inventory`, `secrets` has the strings to mask in messages, and `needs_facts` is true if a variable refers to a fact.
    """

    def __init__(self, loader: Any, task_vars: Mapping[str, Any]) -> None:
        self.secrets: set[str] = set()
        self.needs_facts = False
        self._loader = loader
        self._hostvars = task_vars["hostvars"]
        self._groups = task_vars["groups"]
        self._sources = origins.Sources(loader)
        self._defaults, self._internal, self._specs = self._load_role_variables()
        self._evaluations: TemplateCache[Evaluated] = TemplateCache()
        self._inspected: dict[tuple[str, int], tuple[Any, Any]] = {}
        self._referenced: set[str] = set()
        self._misread: dict[preflight_model.Problem, dict[str, None]] = {}

    def read_inventory(
        self, hosts_with_facts: Container[str], other_groups: Sequence[str], other_variables: Sequence[str]
    ) -> preflight_model.Inventory:
        """Return the cluster hosts' variables as plain data. The variables of other hosts are not read."""
        values = {}
        given = {}
        broken = {}
        for host in self._cluster_hosts():
            raw = self._raw_variables(host)
            results = self._evaluate_host_variables(host, raw)
            values[host] = {name: result.typed for name, result in results.items() if not result.error}
            broken[host] = _template_errors(raw, results, has_facts=host in hosts_with_facts)
            given[host] = self._user_defined_values(raw, results)
        return preflight_model.Inventory(
            groups={name: list(hosts) for name, hosts in self._groups.items()},
            related=self._ancestor_and_descendant_groups(),
            values=values,
            given=given,
            broken=broken,
            specs=self._specs,
            lines=_strip_ansible_tags(self._internal.get("cluster_spark_lines", {})),
            checksums=_versions_with_known_checksum(
                _strip_ansible_tags(self._internal.get("_spark_checksums", {})).get("pypi", {}), values.values()
            ),
            other_groups=other_groups,
            other_variables=other_variables,
            referenced=self._referenced,
        )

    def quoting_problems(self) -> list[preflight_model.Problem]:
        """Return the problems with unquoted values that `read_inventory` has found."""
        return [dataclasses.replace(problem, hosts=tuple(hosts)) for problem, hosts in self._misread.items()]

    def _load_role_variables(self) -> tuple[dict[str, Any], dict[str, Any], dict[str, Any]]:
        """Return the defaults, the internal variables and the argument specifications of all roles."""
        defaults: dict[str, Any] = {}
        internal: dict[str, Any] = {}
        specs: dict[str, Any] = {}
        for role in sorted((ROOT / "roles").iterdir()):
            defaults.update(self._load_yaml_file(role / "defaults" / "main.yml"))
            for file in (role / "vars" / "main.yml", *sorted((role / "vars" / "main").glob("*.yml"))):
                internal.update(self._load_yaml_file(file))
            for entry in self._load_yaml_file(role / "meta" / "argument_specs.yml").get("argument_specs", {}).values():
                for name, spec in (entry.get("options") or {}).items():
                    specs.setdefault(name, {}).update(spec or {})
        for name, value in defaults.items():
            specs.setdefault(name, {"type": "raw"})  # The role may have no argument_specs.
            default = specs[name].setdefault("default", value)
            if isinstance(default, str) and "{{" in default:
                del specs[name]["default"]  # Messages must not suggest a template as the default.
        return defaults, internal, specs

    def _cluster_hosts(self) -> list[str]:
        members = {host for group in preflight_model.KNOWN_GROUPS for host in self._groups.get(group, ())}
        return [host for host in self._groups["all"] if host in members]

    def _ancestor_and_descendant_groups(self) -> dict[str, list[str]]:
        """Return the groups above and below each group."""
        return {
            name: [other.name for other in (*group.get_ancestors(), *group.get_descendants()) if other.name != "all"]
            for name, group in self._hostvars._inventory.groups.items()
        }

    def _raw_variables(self, host: str) -> dict[str, Any]:
        """Return a host's untemplated variables, without the roles' defaults."""
        raw = dict(self._hostvars.raw_get(host))
        if not raw.get("ansible_facts"):
            # Remove the empty ansible_facts mapping. A template that reads a fact then fails with an error that mentions
            # "ansible_facts". The pattern FACT matches that error and identifies the variable as one that needs facts.
            raw.pop("ansible_facts", None)
        return raw

    def _evaluate_host_variables(self, host: str, raw: Mapping[str, Any]) -> dict[str, Evaluated]:
        """Template the roles' variables for one host, and record their secrets, references and quoting problems."""
        # `raw`, the user's variables, is merged twice. The second merge makes the user's values override the defaults.
        # The first merge makes the dict keep the user's key objects, which Ansible has tagged with their file and line.
        # A boolean value has no such tag, so the tag of its key is needed to find the text that the user wrote.
        scope = {**raw, **self._defaults, **self._internal, **raw, "hostvars": self._hostvars}
        evaluate = HostScope(self._loader, scope, self._specs, raw, self._sources).evaluate_variable
        names = (*self._specs, *CONNECTION)
        results = {name: self._evaluations.get_or_evaluate(name, scope, evaluate) for name in names if name in scope}
        for result in results.values():
            self.secrets |= result.secrets
            self._referenced |= result.references
            for problem in result.misread:
                self._misread.setdefault(problem, {})[host] = None
        return results

    def _user_defined_values(self, raw: Mapping[str, Any], results: Mapping[str, Evaluated]) -> dict[str, Any]:
        """Return the variables that the user has set, with their templated values where those are available."""
        values = {}
        for name, value in raw.items():
            if name in constants.INTERNAL_STATIC_VARS or name.startswith(("ansible_", "__")):
                continue
            # The hosts of a group share one object, which is inspected once. The cache keeps the object so that its id is not reused.
            key = (name, id(value))
            if key not in self._inspected:
                self._inspected[key] = (value, self._collect_secrets_and_mask(value, known=name in self._specs))
            _, untemplated = self._inspected[key]
            is_templated = name in results and not results[name].error
            values[name] = results[name].plain if is_templated else untemplated
        return values

    def _collect_secrets_and_mask(self, value: Any, *, known: bool) -> Any:
        """Return the untemplated value of a user's variable, or a Secret placeholder if the value is encrypted.

        Also collect the decrypted strings in `secrets`, and set `needs_facts` if the value refers to a fact.
        """
        encrypted = _contains_encrypted_text(value)
        # `known` is true if one of the roles declares the variable. Do not decrypt any other variable: its vault password may be missing.
        if known or not encrypted:
            self.secrets |= frozenset(_decrypted_vault_strings(value))
            self.needs_facts = self.needs_facts or bool(FACT.search(str(value)))
        return (
            Secret()
            if encrypted or self._sources.is_encrypted(origins.Leaf((None,), value, referenced=False))
            else _strip_ansible_tags(value)
        )

    def _load_yaml_file(self, path: Path) -> dict[str, Any]:
        """Return the untemplated content of one of the project's YAML files, or an empty mapping if it does not exist."""
        if not path.is_file():
            return {}
        return dict(self._loader.load_from_file(str(path), trusted_as_template=True) or {})


def _template_errors(raw: Container[str], results: Mapping[str, Evaluated], *, has_facts: bool) -> dict[str, str]:
    """Return the errors in the user's templates. A missing fact is an error only after the host's facts were gathered."""
    return {
        name: result.error for name, result in results.items() if result.error and name in raw and (has_facts or not result.needs_facts)
    }


def _versions_with_known_checksum(tested: Iterable[str], values: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return the Spark versions for which the user does not have to configure a checksum.

    These are the `tested` versions, and the versions that are already in the controller's cache and were verified earlier.
    """
    known = list(tested)
    wanted = {
        (str(host.get("cluster_cache_dir") or ""), str(version))
        for host in values
        for version in (host.get("spark_version"), *(option_values.as_list(host.get("spark_extra_versions")) or []))
    }
    return known + [
        version
        for cache, version in sorted(wanted)
        if cache and version not in known and preflight_lines.VERSION.fullmatch(version)
        if spark_layout.has_verified_spark_in_cache(Path(cache).expanduser(), version)
    ]


def _contains_encrypted_text(value: Any) -> bool:
    """Return whether a value contains encrypted text."""
    if isinstance(value, Mapping):
        return any(map(_contains_encrypted_text, value.values()))
    return isinstance(value, EncryptedString) or (isinstance(value, list | tuple) and any(map(_contains_encrypted_text, value)))


def _decrypted_vault_strings(value: Any) -> Iterator[str]:
    """Yield every text that the user has encrypted."""
    if isinstance(value, EncryptedString):
        yield str(value)
    elif isinstance(value, Mapping | list | tuple):
        for below in value.values() if isinstance(value, Mapping) else value:
            yield from _decrypted_vault_strings(below)


def _convert_to_declared_type(value: Any, spec: Mapping[str, Any]) -> Any:
    """Convert a value to the type that `spec` declares. If that fails, return the value unchanged for the validation rules to report."""
    kind = spec.get("type")
    if kind not in option_values.KINDS:
        return value
    found = option_values.convert_to_type(value, kind)
    return value if found is None else found


def _strip_ansible_tags(value: Any) -> Any:
    """Return a value without Ansible's tags and lazy containers."""
    if isinstance(value, Mapping):
        return {str(key): _strip_ansible_tags(item) for key, item in value.items()}
    if isinstance(value, list | tuple | set):
        return [_strip_ansible_tags(item) for item in value]
    if isinstance(value, bool) or value is None:
        return value
    for kind in (int, float, str):
        if isinstance(value, kind):
            return kind(value)
    return str(value)
