"""Preflight rules for connectors, extra jars and S3 locations. No I/O."""

import contextlib
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...module_utils.formatting import format_name_list
from ...module_utils.install import spark_extras
from ...module_utils.install.settings import connectors
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.option_values import as_dict
from ...module_utils.preflight.schema.facts import FactsByHost
from ...module_utils.preflight.schema.request import NeedsByHost
from ...module_utils.sparkd.shared import native_engine
from ...module_utils.sparkd.shared.connectors import CONNECTORS
from ...module_utils.sparkd.shared.versions import parse_version
from .model import Inventory, Problem, format_value
from .schema.results import ProbesByHost

VARIABLE = "spark_connectors"
S3_VARIABLES = tuple(f"spark_s3_{name}" for name in ("endpoint", "region", "access_key", "secret_key", "locations"))
ADD_S3 = f"add s3 to {VARIABLE}, and write the location as s3a://BUCKET/PATH."
#: Matches the names that java.net.URI accepts as a host. Hadoop finds no bucket in other URLs.
_USABLE_BUCKET = re.compile(r"[a-z0-9-]+|([a-z0-9-]+\.)+[a-z][a-z0-9-]*", re.IGNORECASE)
#: The processors for which Comet is compiled, and their extensions as /proc/cpuinfo names them.
_NATIVE_PROCESSORS = {
    "x86_64": ("x86-64-v3", ("abm", "avx", "avx2", "bmi1", "bmi2", "f16c", "fma", "movbe", "xsave")),
    "aarch64": ("Neoverse N1", ("asimddp", "asimdrdm", "atomics", "crc32", "fphp", "lrcpc")),
}
#: The newest symbol version that libcomet.so imports on either processor, as `readelf --version-info` lists it.
NATIVE_MIN_GLIBC = "2.30"
_LISTS = (VARIABLE, "spark_extra_versions", "spark_s3_locations", "spark_maven_repositories")


def check_inventory(inventory: Inventory) -> Iterator[Problem]:
    """Yield the problems of the jars and of the S3 settings. Other rules report wrong types and values that differ between hosts."""
    hosts = tuple(inventory.spark_hosts())
    if not hosts or not all(isinstance(inventory.host_variable(hosts[0], name), list) for name in _LISTS):
        return
    values = {**inventory.values[hosts[0]], "cluster_spark_lines": inventory.lines}
    yield from _check_extra_jars(inventory, str(values.get("spark_version")))
    try:
        wanted = connectors.parse_entries(values[VARIABLE])
    except ValueError as error:
        yield Problem(
            hosts, VARIABLE, "", str(error), f"use {', '.join(CONNECTORS)} or GROUP:ARTIFACT:VERSION. Files go in spark_extra_jars."
        )
        return
    if wanted:
        yield from _check_repositories(values["spark_maven_repositories"], hosts)
    versions = [
        str(values.get("spark_version")),
        *map(str, values["spark_extra_versions"] if values.get("spark_daemons") == "sparkd" else ()),
    ]
    for entry in wanted:
        yield from _check_connector_releases(inventory, values, entry, versions)
    yield from _check_native_engine(inventory, values, wanted)
    if "s3" in wanted:
        yield from _check_s3_locations(values, hosts)
        yield from _check_s3_endpoint(values, hosts)
        yield from _check_s3_credentials(values, hosts)
        yield from _check_s3_conditional_writes(values, versions, hosts)
    else:
        yield from _check_missing_s3_connector(inventory, hosts)


def _check_native_engine(inventory: Inventory, values: Mapping[str, Any], wanted: Sequence[str]) -> Iterator[Problem]:
    hosts = tuple(inventory.spark_hosts())
    if native_engine.CONNECTOR in wanted and values.get("spark_daemons") == "apache":
        yield Problem(
            hosts, VARIABLE, native_engine.CONNECTOR, "The native engine needs sparkd.", "remove it, or set spark_daemons: sparkd."
        )
    for host in inventory.hosts_in_group("spark_connect"):
        is_native = native_engine.is_enabled_for_job(
            flatten_properties(as_dict(inventory.host_variable(host, "spark_connect_properties")) or {})
        )
        if is_native and native_engine.CONNECTOR not in connectors.connectors_for_version(values):
            fix = f"add {native_engine.CONNECTOR} to {VARIABLE}, and set spark_version to a release of {native_engine.SPARK_VERSIONS[-1]}."
            yield Problem((host,), "spark_connect_properties", native_engine.PROPERTY, "The server's Spark has no native engine.", fix)


def needs_native_engine_cpu(inventory: Inventory, host: str) -> bool:
    """Return whether a host's processor must support the native engine."""
    given = inventory.host_variable(host, VARIABLE)
    is_installed = isinstance(given, list) and native_engine.CONNECTOR in (str(entry).strip().lower() for entry in given)
    return is_installed and host in (*inventory.hosts_in_group("spark_workers"), *inventory.hosts_in_group("spark_connect"))


def check_native_engine_cpu(needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Reject a processor on which the native engine would crash with an illegal instruction."""
    for host, found in facts.items():
        if not (needs[host]["native_engine"] and found and found["cpu_flags"] and found["machine"] in _NATIVE_PROCESSORS):
            continue
        level, required = _NATIVE_PROCESSORS[found["machine"]]
        if missing := [flag for flag in required if flag not in found["cpu_flags"]]:
            problem = f"The native engine needs a processor of the level {level}, but this host's processor lacks {', '.join(missing)}."
            fix = f"give a virtual machine its host's processor type, use another host, or remove {native_engine.CONNECTOR}."
            yield Problem((host,), VARIABLE, native_engine.CONNECTOR, problem, fix)


def check_native_engine_glibc(needs: NeedsByHost, probes: ProbesByHost) -> Iterator[Problem]:
    """Reject a C library that is too old for the native engine. Another rule reports a host without glibc."""
    for host, probe in probes.items():
        if not needs.get(host) or not needs[host]["native_engine"] or "survey" not in probe:
            continue
        glibc = probe["survey"]["glibc"]
        if glibc and parse_version(glibc) < parse_version(NATIVE_MIN_GLIBC):
            problem = f"The native engine needs glibc {NATIVE_MIN_GLIBC} or later, but this host has glibc {glibc}."
            fix = f"upgrade the operating system, use another host, or remove {native_engine.CONNECTOR}."
            yield Problem((host,), VARIABLE, native_engine.CONNECTOR, problem, fix)


def _check_repositories(urls: Sequence[object], hosts: tuple[str, ...]) -> Iterator[Problem]:
    if not urls or not all(re.match("central$|https?://|file:///", str(url)) for url in urls):
        fix = "use https://HOST/PATH or central."
        yield Problem(hosts, "spark_maven_repositories", "", "The list is empty, or an entry is not a URL.", fix)


def _check_connector_releases(inventory: Inventory, values: Mapping[str, Any], entry: str, versions: list[str]) -> Iterator[Problem]:
    """Check that a connector has a release for each Spark version. The first of `versions` is spark_version."""
    lacking = [version for version in versions if entry not in connectors.connectors_for_version(values, version)]
    if not lacking or (entry == native_engine.CONNECTOR and lacking != versions):  # The leader rejects a native job for another version.
        return
    if entry in CONNECTORS:
        problem = f"This connector has no usable release for Spark {format_name_list(lacking)}."
        works = [version for version in inventory.checksums if connectors.maven_coordinates_template(entry, version)]
        name = "spark_version" if versions[0] in lacking else "spark_extra_versions"
        fix = f"set {name} to a release in docs/reference/connectors.md{f', such as {format_name_list(works)}' if works else ''}."
    else:
        problem = connectors.describe_jar_version_mismatch(entry, lacking[0], inventory.lines)
        fix = "add or use the coordinates for that Spark version."
    is_needed = entry == "s3" and any(connectors.s3_locations(values).values())
    yield Problem(tuple(inventory.spark_hosts()), VARIABLE, entry, problem, fix, warning=lacking != versions and not is_needed)


def s3_location_without_connector(inventory: Inventory, host: str, variable: str) -> str:
    """Return a variable's S3 location if nothing in the inventory can supply S3's classes. The jars may have been copied by hand."""
    names = (VARIABLE, "spark_extra_jars", "spark_defaults", "spark_environment", "spark_environment_lines", "spark_history_properties")
    text, location = str([inventory.host_variable(host, name) for name in names]), str(inventory.host_variable(host, variable))
    is_supplied = (
        re.search(r"(?i)'s3'|(aws|s3)[\w.-]*\.jar|hadoop-(aws|cloud)|classpath", text)
        or inventory.host_variable(host, "spark_source") == "local"
    )
    return location if re.match("s3[an]?:", location) and not is_supplied else ""


def check_s3_event_log_support(needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Reject event logs on S3 if the history server's Spark cannot read them."""
    for host, found in facts.items():
        if needs[host]["s3_event_logs"] and found and not found["spark_has_s3"]:
            problem = "Spark has no S3 connector, so the history server and every application would fail."
            yield Problem((host,), "spark_history_dir", format_value("", needs[host]["s3_event_logs"]), problem, ADD_S3)


def _check_extra_jars(inventory: Inventory, main: str) -> Iterator[Problem]:
    for value, hosts in inventory.group_hosts_by_value("spark_extra_jars", inventory.spark_hosts()):
        with contextlib.suppress(ValueError, TypeError):  # The role spark reports invalid entries.
            jars = spark_extras.parse_extra_jars(value)
            for jar in jars:
                found = [
                    connectors.describe_jar_version_mismatch(jar.name, version, inventory.lines) for version in jar.versions or (main,)
                ]
                if "hadoop-aws" in jar.name and not any(re.search("bundle|aws-java-sdk", other.name) for other in jars):
                    found.append("The jar also needs the AWS SDK, because spark_extra_jars resolves no dependencies.")
                if any(found):
                    fix = f"use {VARIABLE}, which selects the jars for each Spark version; or correct the entry or its versions."
                    yield Problem(hosts, "spark_extra_jars", jar.name, " ".join(filter(None, found)), fix, warning=True)


def _check_missing_s3_connector(inventory: Inventory, hosts: tuple[str, ...]) -> Iterator[Problem]:
    for name in ("spark_history_dir", "spark_warehouse_dir"):
        if value := s3_location_without_connector(inventory, hosts[0], name):
            yield Problem(hosts, name, format_value("", value), "Applications fail unless Spark has an S3 connector.", ADD_S3, warning=True)
    if unused := [name for name in S3_VARIABLES if inventory.host_variable(hosts[0], name) and name not in inventory.referenced]:
        yield Problem(
            hosts, format_name_list(unused), "", "Only the connector s3 reads these settings.", f"add s3 to {VARIABLE}.", warning=True
        )


def _check_s3_conditional_writes(values: Mapping[str, Any], versions: Sequence[str], hosts: tuple[str, ...]) -> Iterator[Problem]:
    """Report Spark 4.0, whose Hadoop cannot send a conditional write. The first of `versions` is spark_version."""
    unsafe = [
        version
        for version in versions
        if connectors.minor_version(version) == "4.0" and connectors.maven_coordinates_template("s3", version)
    ]
    if not unsafe or not connectors.uses_conditional_writes(values):
        return
    problem = (
        f"Spark {format_name_list(unsafe)} has no conditional writes, "
        "so two drivers could commit the same Delta Lake version or stream batch on S3. Jobs fail when they commit either there."
    )
    fix = f"use Spark 4.1.4 or 3.5.10 instead. {connectors.CONDITIONAL_WRITES_OPT_OUT}"
    is_error = versions[0] in unsafe and connectors.has_delta_lake(values)
    yield Problem(hosts, VARIABLE, "s3", problem, fix, warning=not is_error)


def _check_s3_locations(values: Mapping[str, Any], hosts: tuple[str, ...]) -> Iterator[Problem]:
    locations = connectors.s3_locations(values)
    given = [(name, str(values.get(name))) for name in ("spark_history_dir", "spark_warehouse_dir")]
    for name, url in [*given, *(("spark_s3_locations", url) for url, is_own in locations.items() if not is_own)]:
        if url.lower().startswith("s3") and not re.fullmatch(r"s3a://[\w.-]+" + ("/.+" if (name, url) in given else "(/.*)?"), url):
            yield Problem(hosts, name, format_value("", url), "This variable needs an s3a:// location.", "write s3a://BUCKET/PATH.")
        elif url.startswith("s3a://") and not _USABLE_BUCKET.fullmatch(url.split("/")[2]):
            fix = "use a bucket whose name has no underscore, and no digit directly after its last dot."
            yield Problem(hosts, name, format_value("", url), "Hadoop cannot parse this bucket's name.", fix)


def _check_s3_endpoint(values: Mapping[str, Any], hosts: tuple[str, ...]) -> Iterator[Problem]:
    endpoint = str(values.get("spark_s3_endpoint") or "").strip()
    if not re.fullmatch(r"|(https?://)?[\w.:\[\]-]+(/[\w/.-]*)?", endpoint):
        yield Problem(
            hosts, "spark_s3_endpoint", format_value("", endpoint), "This is not a server's address.", "write https://HOST[:PORT]."
        )


def _check_s3_credentials(values: Mapping[str, Any], hosts: tuple[str, ...]) -> Iterator[Problem]:
    locations = connectors.s3_locations(values)
    missing = [name for name in ("spark_s3_access_key", "spark_s3_secret_key") if not values.get(name)]
    if len(missing) == 1:
        yield Problem(hosts, missing[0], "not set", "S3 needs both keys.", "set both keys, or neither to use the hosts' instance role.")
    elif not missing and not locations:
        problem = "The keys apply only to the buckets of the cluster's S3 locations, and the inventory names none."
        yield Problem(hosts, "spark_s3_locations", "empty", problem, "list the locations, such as [s3a://BUCKET/PATH].")
    if values.get("spark_separate_users") and (locations or missing):
        shared = "whatever the hosts' instance role allows" if missing else f"the data in {format_name_list(list(locations))}"
        fix = "keep private data in buckets that the cluster's credentials cannot access, and let jobs bring their own keys."
        yield Problem(hosts, VARIABLE, "s3", f"Despite spark_separate_users, every user can read and delete {shared}.", fix, warning=True)
