"""Preflight rules for the variables spark_oidc_*. sparkd's parsers validate the form of each value. No I/O."""

from collections.abc import Iterator, Sequence

from ...module_utils.option_values import as_bool, as_list
from . import effective
from .model import Inventory, Problem, format_value

ISSUER = "spark_oidc_issuer"
NAME_CLAIM = "spark_oidc_name_claim"
NAME_CLAIM_PROPERTY = "spark.sparkd.oidc.nameClaim"
#: The claims that are not unique, and that many providers let users edit.
DISPLAY_NAME_CLAIMS = ("name", "nickname", "given_name", "family_name")
#: A setting at the provider determines whether users can edit this claim.
LOGIN_CLAIM = "preferred_username"


def check_oidc_settings(inventory: Inventory) -> Iterator[Problem]:
    """Yield the problems with single sign-on."""
    masters = inventory.hosts_in_group("spark_masters")
    hosts = [host for host in masters if inventory.host_variable(host, ISSUER)]
    yield from _check_oidc_needs_secure_cluster(inventory, hosts)
    yield from _check_audience(inventory, masters)
    yield from _check_name_claim(inventory, masters)
    yield from _check_group_names(inventory, hosts)
    yield from _check_ca_file_path(inventory, hosts)


def _check_oidc_needs_secure_cluster(inventory: Inventory, hosts: Sequence[str]) -> Iterator[Problem]:
    open_hosts = [host for host in hosts if not as_bool(inventory.host_variable(host, "cluster_secure", False))]
    for value, same in inventory.group_hosts_by_value(ISSUER, open_hosts):
        fix = "set cluster_secure: true, or remove the variable."
        yield Problem(same, ISSUER, format_value("", value), "Single sign-on needs a secure cluster.", fix)


def _check_audience(inventory: Inventory, masters: Sequence[str]) -> Iterator[Problem]:
    variable = "spark_oidc_audience"
    for value, same in inventory.group_hosts_by_value(variable, masters):
        with_issuer = tuple(host for host in same if inventory.host_variable(host, ISSUER))
        without_issuer = tuple(host for host in same if host not in with_issuer)
        if value and without_issuer:
            problem = f"This variable has no effect without {ISSUER}."
            yield Problem(without_issuer, variable, format_value("", value), problem, f"set {ISSUER}.", warning=True)
        elif not value and with_issuer:
            fix = "set it to the cluster's client id at the provider."
            yield Problem(with_issuer, variable, format_value("", value), f"{ISSUER} needs an audience.", fix)


def _check_name_claim(inventory: Inventory, hosts: Sequence[str]) -> Iterator[Problem]:
    """Reject a display name as the user's name, and warn about the login name."""
    for (source, claim), same in _group_hosts_by_name_claim(inventory, hosts).items():
        if claim in DISPLAY_NAME_CLAIMS:
            problem = "This claim is a display name. A user who edits it can log in as any entry of spark_web_users."
            fix = "use email or sub, and list the users in spark_web_users by that claim."
            yield Problem(tuple(same), source, format_value("", claim), problem, fix)
        elif claim == LOGIN_CLAIM:
            problem = "If the provider lets users choose their login name, any user can log in as any entry of spark_web_users."
            fix = "use email or sub, or apply the provider's settings in docs/single-sign-on.md#choose-the-name-claim."
            yield Problem(tuple(same), source, format_value("", claim), problem, fix, warning=True)


def _group_hosts_by_name_claim(inventory: Inventory, hosts: Sequence[str]) -> dict[tuple[str, str], list[str]]:
    """Return the masters by the source and the value of each setting that selects the name claim."""
    groups: dict[tuple[str, str], list[str]] = {}
    for host in hosts:
        claims = {NAME_CLAIM: inventory.host_variable(host, NAME_CLAIM)}
        for service, entry in effective.effective_service_settings(inventory, host):
            if service == "masters" and entry.name == NAME_CLAIM_PROPERTY:
                claims[f"{entry.source}, {entry.name}"] = entry.value
        for source, claim in claims.items():
            groups.setdefault((source, str(claim).strip()), []).append(host)
    return groups


def _check_group_names(inventory: Inventory, hosts: Sequence[str]) -> Iterator[Problem]:
    for variable in ("spark_oidc_viewer_groups", "spark_oidc_operator_groups"):
        for value, same in inventory.group_hosts_by_value(variable, hosts):
            if any("," in str(group) for group in as_list(value) or ()):
                fix = "let the provider send short names or ids."
                yield Problem(same, variable, format_value("", value), "A group's name must not contain a comma.", fix)


def _check_ca_file_path(inventory: Inventory, hosts: Sequence[str]) -> Iterator[Problem]:
    for value, same in inventory.group_hosts_by_value("spark_oidc_ca_file", hosts):
        if value and (not str(value).startswith("/") or str(value).startswith(("/tmp/", "/var/tmp/"))):  # noqa: S108
            fix = "use an absolute path outside /tmp and /var/tmp."
            yield Problem(same, "spark_oidc_ca_file", format_value("", value), "The master's unit cannot read this path.", fix)
