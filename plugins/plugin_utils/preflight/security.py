"""Preflight rules for the variables of a secure cluster: daemons, cipher, secret, logins and the masters' account. No I/O."""

import re
from collections.abc import Iterator, Mapping, Sequence

from ...module_utils.formatting import format_name_list
from ...module_utils.option_values import as_bool, as_int, as_list
from ...module_utils.preflight.schema.facts import FactsByHost
from ...module_utils.preflight.schema.request import NeedsByHost
from ...module_utils.service_definitions import JOB_GROUPS
from ...module_utils.sparkd.core.ownership import ANY_QUEUE, SHARED_USER, normalize_email_case
from ...module_utils.sparkd.core.values import DEFAULT_QUEUE
from ...module_utils.sparkd.shared.versions import parse_version
from ..install.access import web_logins
from .lines import VERSION
from .model import NOT_SHOWN, Inventory, Problem, format_value

#: The first release of each minor version whose AES-GCM works (SPARK-56227). Later minor versions have the repair from the start.
GCM_SINCE = {(3, 5): 9, (4, 0): 4, (4, 1): 3}
#: Spark derives its keys from the secret without stretching it, so a short secret could be guessed from a recorded handshake.
MIN_SECRET_LENGTH = 32
#: The lower limits of NIST SP 800-63B (revision 3) for a password, and of OWASP for bcrypt.
MIN_PASSWORD_LENGTH, MIN_BCRYPT_COST = 8, 10

#: Matches text that a guessing program tries first.
_COMMON = re.compile(r"(?i)passw[o0]rd|change.?(?:me|it)|secret|admin|spark|qwerty|letmein|welcome|^\d{1,12}$")
_REPLACEMENT_STEPS = "For a deployed cluster or a value from -e @BACKUP, follow docs/secrets.md#replace-a-weak-secret."
_ACCOUNT = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]{0,31}")


def hosts_with_setting_enabled(inventory: Inventory, variable: str = "cluster_secure") -> list[str]:
    """Return the cluster hosts on which a boolean variable is true."""
    return [host for host in inventory.cluster_hosts() if as_bool(inventory.host_variable(host, variable, False))]


def check_security_variables(inventory: Inventory) -> list[Problem]:
    """Return the problems with cluster_secure and the variables that depend on it."""
    if apache := list(_check_security_needs_sparkd(inventory)):
        return apache
    hosts = [host for host in hosts_with_setting_enabled(inventory) if host in inventory.spark_hosts()]
    if not hosts:
        return [*_check_secure_only_variables(inventory), *_check_external_zookeeper_ca(inventory)]
    return [
        *_check_external_zookeeper_ca(inventory),
        *_check_cipher_support(inventory, hosts),
        *_check_secret_strength(inventory, hosts),
        *_check_web_logins(inventory),
        *_check_account_separation(inventory, hosts),
        *_check_separate_users(inventory, hosts),
        *_check_shared_certificate_names(inventory, hosts),
    ]


def _check_security_needs_sparkd(inventory: Inventory) -> Iterator[Problem]:
    """Reject the security variables for Apache's daemons."""
    for variable, reason in (
        ("cluster_secure", "Apache's Worker cannot run cluster-mode drivers under authentication"),
        ("zookeeper_tls", "the roles do not configure Apache's Master for TLS"),
    ):
        if hosts := [
            host for host in hosts_with_setting_enabled(inventory, variable) if inventory.host_variable(host, "spark_daemons") == "apache"
        ]:
            fix = (
                f"set {variable}: false to keep Apache's daemons without this protection. Otherwise set spark_daemons: sparkd. "
                f"On an existing cluster, first run ansible-playbook playbooks/migrate.yml -e migrate_to=sparkd -e {variable}=false."
            )
            value = "true" if variable in inventory.given[hosts[0]] else "true by default"
            yield Problem(tuple(hosts), variable, value, f"This setting needs sparkd, because {reason}.", fix)
            return


def _check_external_zookeeper_ca(inventory: Inventory) -> Iterator[Problem]:
    """Require the CA of an external ensemble that the masters must reach with TLS."""
    hosts = [host for host in hosts_with_setting_enabled(inventory, "zookeeper_tls") if inventory.host_variable(host, "zookeeper_external")]
    # A value that needs facts is missing from this list until the facts are gathered.
    authorities = [value for value, _ in inventory.group_hosts_by_value("certificates_zookeeper_ca", hosts)]
    if authorities and not any(authorities):
        problem = "The masters need certificates for the ensemble in zookeeper_external, because zookeeper_tls is true."
        if "zookeeper_tls" not in inventory.given[hosts[0]]:
            problem += " That is the default of a secure cluster."
        fix = (
            "set it to the ensemble's CA certificate, and set certificates_provided.master_zookeeper to a client certificate and its key. "
            "If the ensemble has no TLS, set zookeeper_tls: false."
        )
        yield Problem(tuple(hosts), "certificates_zookeeper_ca", "not set", problem, fix)


def _check_secure_only_variables(inventory: Inventory) -> Iterator[Problem]:
    """Reject variables that suggest a protection that an open cluster does not have."""
    for variable in ("spark_web_users", "spark_admin_password", "spark_auth_secret"):
        if hosts := tuple(host for host in inventory.spark_hosts() if inventory.host_variable(host, variable)):
            problem = "This variable has no effect, because cluster_secure is false. The cluster accepts clients without credentials."
            yield _secret_problem(hosts, variable, problem, "set cluster_secure: true, or remove the variable.")
    if hosts := tuple(hosts_with_setting_enabled(inventory, "spark_separate_users")):
        yield Problem(hosts, "spark_separate_users", "true", "Only a secure cluster can separate users.", "set cluster_secure: true.")
    sparkd = [host for host in inventory.spark_hosts() if inventory.host_variable(host, "spark_daemons") == "sparkd"]
    if hosts := tuple(host for host in sparkd if "spark" in (as_list(inventory.host_variable(host, "sparkd_rotate")) or ())):
        yield Problem(hosts, "sparkd_rotate", "spark", "Only a secure cluster has this secret.", "remove spark from sparkd_rotate.")


def _secret_problem(hosts: tuple[str, ...], variable: str, problem: str, fix: str) -> Problem:
    """Return an error about a secret. `problem` and `fix` must not quote a value."""
    return Problem(hosts, variable, NOT_SHOWN, problem, fix, has_fixed_text=True)


def supports_gcm(version: str) -> bool:
    """Return whether AES-GCM works in a Spark release."""
    major, minor, patch = parse_version(version)[:3]
    return (major, minor) > max(GCM_SINCE) or patch >= GCM_SINCE.get((major, minor), patch + 1)


def _check_cipher_support(inventory: Inventory, hosts: list[str]) -> Iterator[Problem]:
    """Reject GCM if one of the Spark versions lacks the repair."""
    gcm = [host for host in hosts if inventory.host_variable(host, "spark_auth_cipher") == "gcm"]
    repaired = format_name_list([f"{major}.{minor}.{patch}" for (major, minor), patch in GCM_SINCE.items()])
    for variable in ("spark_version", "spark_extra_versions"):
        for value, same in inventory.group_hosts_by_value(variable, gcm):
            versions = map(str, value if isinstance(value, list) else [value])
            if broken := [version for version in versions if VERSION.fullmatch(version) and not supports_gcm(version)]:
                yield Problem(
                    same,
                    "spark_auth_cipher",
                    "gcm",
                    f"AES-GCM does not work in Spark {format_name_list(broken)} ({variable}). It was repaired in {repaired}.",
                    "use a repaired version, or set spark_auth_cipher: ctr. CTR encrypts, but does not detect modified messages.",
                )


def _check_secret_strength(inventory: Inventory, hosts: list[str]) -> Iterator[Problem]:
    """Reject weak secrets, and a Spark secret that a properties file would alter."""
    for variable in ("spark_auth_secret", "sparkd_cluster_secret", "sparkd_zookeeper_secret", "sparkd_rest_key"):
        for value, same in inventory.group_hosts_by_value(variable, hosts):
            text = str(value or "").rstrip("\n")
            if value and variable == "spark_auth_secret" and not re.fullmatch(rf"[!-~]{{{MIN_SECRET_LENGTH},1024}}", text):
                problem = f"The secret must have {MIN_SECRET_LENGTH} to 1024 printable ASCII characters, without spaces."
                yield _secret_problem(same, variable, problem, _suggest_new_secret(variable))
            elif text and (problem := _describe_weak_secret(text, MIN_SECRET_LENGTH)):
                yield _secret_problem(same, variable, problem, _suggest_new_secret(variable))


def _suggest_new_secret(variable: str) -> str:
    """Return the fix for a weak secret. Removing the variable is no fix, because deployed hosts would keep the weak value."""
    fix = "set it to the output of `openssl rand -hex 32`."
    if variable == "sparkd_zookeeper_secret":
        fix += " A deployed cluster then needs a new spark_zookeeper_dir, which starts empty, so first run playbooks/backup.yml."
    return f"{fix} {_REPLACEMENT_STEPS}"


def _describe_weak_secret(text: str, length: int) -> str:
    """Return the problem with a weak password or secret, or an empty string. A common word counts as one character."""
    weak = len(_COMMON.sub("x", text)) < length or len(set(text)) < 5
    return f"The value has fewer than {length} characters, or is easy to guess." if weak else ""


def _check_web_logins(inventory: Inventory) -> Iterator[Problem]:
    """Validate the entries of spark_web_users, and spark_admin_password."""
    separate = bool(hosts_with_setting_enabled(inventory, "spark_separate_users"))
    for variable in ("spark_web_users", "spark_admin_password"):
        for value, hosts in inventory.group_hosts_by_value(variable, inventory.hosts_in_group("spark_masters")):
            users = {"admin": {"password": value}} if value and variable == "spark_admin_password" else value
            first: dict[str, str] = {}
            for name, login in users.items() if isinstance(users, Mapping) else ():
                if (other := first.setdefault(normalize_email_case(str(name)), name)) != name:
                    problem = f"{other} and {name} differ only in case. They are two users, and a login must match one of them exactly."
                    yield Problem(hosts, variable, NOT_SHOWN, problem, "keep only the spelling that the user logs in with.", warning=True)
                if message := _login_validation_error(str(name), login, separate):
                    problem, _, fix = message.removeprefix("spark_web_users, ").partition(". ")
                    yield Problem(hosts, variable, NOT_SHOWN, f"{problem.rstrip('.')}.", fix or "correct this login.")
                elif trouble := _weak_password_problem(*web_logins.parse_logins({name: login}, separate)):
                    where = f"{variable}, {name}" if users is value else variable
                    yield _secret_problem(hosts, where, *trouble)


def _weak_password_problem(login: web_logins.Login) -> tuple[str, str] | None:
    """Return the problem with a weak password or hash and its fix, or None."""
    if login.password_hash and (cost := int(login.password_hash.split("$")[2])) < MIN_BCRYPT_COST:
        return f"The hash has the bcrypt cost {cost}, which allows fast guessing.", "create the hash with `htpasswd -nB -C 12 NAME`."
    if login.password and (problem := _describe_weak_secret(login.password.replace(login.name, login.name[0]), MIN_PASSWORD_LENGTH)):
        return problem, f"use a long random value, such as the output of `openssl rand -base64 18`. {_REPLACEMENT_STEPS}"
    return None


def _login_validation_error(name: str, login: object, separate: bool) -> str:
    """Return why a login is invalid, or an empty string."""
    try:
        web_logins.parse_logins({name: login}, separate)
    except ValueError as error:
        # A name with a colon may be a whole line of a password file, so only the part before the colon is shown.
        return str(error).replace(name, name.partition(":")[0])
    return ""


def _check_account_separation(inventory: Inventory, hosts: list[str]) -> Iterator[Problem]:
    """Reject accounts that would not separate the masters from submitted code, or the submitters from the cluster's secrets."""
    others = {
        "spark_master_user": ("spark_user", "spark_group", "zookeeper_user", "spark_submit_group"),
        "spark_submit_group": ("spark_group", "zookeeper_user"),
    }
    for variable, distinct in others.items():
        for name, same in inventory.group_hosts_by_value(variable, hosts):
            equal = [other for other in distinct if any(inventory.host_variable(host, other) == name for host in same)]
            if not _ACCOUNT.fullmatch(str(name)) or name == "root":
                yield Problem(
                    same, variable, format_value("", name), "This is not the name of an unprivileged local account.", "choose another name."
                )
            elif equal:
                problem = f"The value equals {equal[0]}, but a secure cluster keeps its secrets apart with separate accounts."
                yield Problem(same, variable, format_value("", name), problem, "choose another name.")
    for value, same in inventory.group_hosts_by_value("spark_master_uid", inventory.hosts_in_group("spark_masters")):
        if (uid := as_int(value)) is not None and not 0 < uid < 2**31:
            yield Problem(same, "spark_master_uid", str(uid), "This is not the id of an unprivileged user.", "use an id from 100 to 999.")


def _check_separate_users(inventory: Inventory, hosts: list[str]) -> Iterator[Problem]:
    """Reject users that differ between hosts, accounts that would not isolate a user, and queues that do not exist."""
    get, everywhere = inventory.values[hosts[0]].get, tuple(hosts)
    if not as_bool(get("spark_separate_users", False)):
        if as_bool(get("spark_shared_secret_enabled", True)) is False:
            problem = "Without separate users, all applications use the shared secret."
            fix = "remove this variable to run without separate users, or set spark_separate_users: true."
            yield Problem(everywhere, "spark_shared_secret_enabled", "false", problem, fix)
        return
    if (first := as_int(get("spark_users_first_uid"))) is not None and not 1000 <= first < 2**31 - 2**20:
        yield Problem(everywhere, "spark_users_first_uid", str(first), "This is not the id of an ordinary user.", "use 70000.")
    if len(inventory.group_hosts_by_value("spark_web_users", hosts)) > 1:
        problem = "The value differs between hosts, but every Spark host gets the users' accounts."
        yield Problem(everywhere, "spark_web_users", NOT_SHOWN, problem, "set it once, in group_vars/all.")
    users = get("spark_web_users")
    valid = (
        {name: entry for name, entry in users.items() if not _login_validation_error(str(name), entry, True)}
        if isinstance(users, Mapping)
        else {}
    )
    reserved = ("spark_user", "spark_group", "spark_master_user", "zookeeper_user", "spark_submit_group", "spark_jobs_group")
    taken = {"root": "root"} | {str(get(variable)): variable for variable in reserved}
    taken |= dict.fromkeys(
        map(str, as_list(get("spark_submit_users")) or ()), "spark_submit_users, whose members can read the shared secret"
    )
    defined = inventory.host_variable(next(iter(inventory.hosts_in_group("spark_masters")), hosts[0]), "spark_queues")
    queues = {DEFAULT_QUEUE, ANY_QUEUE, *map(str, defined if isinstance(defined, Mapping) else ())}
    for login in filter(
        lambda login: login.can_submit_jobs, web_logins.add_built_in_users(web_logins.parse_logins(valid, True), True, True)
    ):
        where, account = f"spark_web_users, {login.name}", login.account or web_logins.generated_account_name(login.name)
        if account in taken:
            problem = f"The account {account} is already used by {taken[account]}."
            yield Problem(everywhere, where, NOT_SHOWN, problem, "give this user another name, or an account of its own.")
        elif login.account == web_logins.generated_account_name(login.name):
            problem = f"The name {account} is reserved for the account that site.yml creates for this user."
            yield Problem(everywhere, where, NOT_SHOWN, problem, "remove `account`, or choose another account.")
        taken[account] = f"the user {login.name}"
        if unknown := [queue for queue in login.queues if queue not in queues]:
            yield Problem(everywhere, f"{where}, queues", unknown[0], "This queue does not exist.", "add it to spark_queues, or remove it.")
    yield from _check_names_in_manages_lists(users if isinstance(users, Mapping) else {}, web_logins.parse_logins(valid, True), everywhere)


def _check_names_in_manages_lists(
    users: Mapping[object, object], valid: Sequence[web_logins.Login], hosts: tuple[str, ...]
) -> Iterator[Problem]:
    """Reject each name in `manages` that is not a user who runs work. A later user with that name would be managed by accident."""
    invalid = set(map(str, users)) - {login.name for login in valid}  # `_check_web_logins` reports these entries.
    accepted = {SHARED_USER, *invalid, *(login.name for login in valid if login.can_submit_jobs)}
    for login in valid:
        for name in login.manages:
            if name not in accepted:
                problem = "spark_web_users has no submitter or operator with this name."
                yield Problem(hosts, f"spark_web_users, {login.name}, manages", name, problem, "correct the name, or remove it.")


def can_jobs_read_host_tls_key(inventory: Inventory, host: str) -> bool:
    """Return whether jobs on a host can read the key of its certificate host_web."""
    runs_jobs = any(host in inventory.hosts_in_group(group) for group in JOB_GROUPS)
    return runs_jobs and not as_bool(inventory.host_variable(host, "spark_separate_users", False))


def _check_shared_certificate_names(inventory: Inventory, hosts: list[str]) -> Iterator[Problem]:
    """Find names in the masters' certificates_extra_names that also go into host_web. Reject them if jobs can read its key."""
    extra = inventory.group_hosts_by_value("certificates_extra_names", inventory.hosts_in_group("spark_masters"))
    reserved = {_normalize_host_name(name) for names, _ in extra for name in as_list(names) or ()}
    for variable, members in (
        ("spark_public_dns", hosts),
        ("spark_connect_balancer", inventory.hosts_in_group("spark_connect")),
        ("spark_history_url", inventory.hosts_in_group("spark_history")),
    ):
        for value, same in inventory.group_hosts_by_value(variable, members):
            if value and _normalize_host_name(value) in reserved:
                problem = (
                    "This name is also in certificates_extra_names. Submitted code can read a certificate for it (host_web), and could "
                    "impersonate the masters to collect passwords and tokens."
                )
                fix = "use a DNS name that the masters' users do not connect to. It may have the same address."
                is_readable = any(can_jobs_read_host_tls_key(inventory, host) for host in same)
                yield Problem(same, variable, format_value(variable, value), problem, fix, warning=not is_readable)


def _normalize_host_name(value: object) -> str:
    """Return the host of a URL, or a host name, in a form that can be compared."""
    return re.sub(r"^\w+://(\[.*?\]|[^/:]*).*", r"\1", str(value)).strip("[]").rstrip(".").lower()


def check_master_account_conflicts(needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Find masters on which spark_master_uid belongs to another account, or on which spark_master_user has another id."""
    for host, found in facts.items():
        wanted = needs[host]["security"]["account"]
        for kind, entries in found["security"]["accounts"].items() if wanted else ():
            for name, number in entries.items():
                if (name == wanted["name"]) != (number == wanted["id"]):
                    fix = "to an id that is free on all masters" if number == wanted["id"] else f"to {number}, or delete that {kind}"
                    problem = f"The {kind} {wanted['name']} needs this id, but the host has the {kind} {name} with the id {number}."
                    yield Problem((host,), "spark_master_uid", str(wanted["id"]), problem, f"set spark_master_uid {fix}.")
