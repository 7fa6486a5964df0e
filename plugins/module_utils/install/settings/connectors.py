"""Select the entries of spark_connectors for each Spark version, and compute the S3 properties. No I/O."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from typing import Any

from ...option_values import as_dict
from ...sparkd.shared.connectors import CONDITIONAL_WRITES, CONNECTORS
from ...sparkd.shared.versions import SCALA_SUFFIX, parse_version
from ...table_catalog import settings as catalog_settings
from .property_text import flatten_properties
from .secret_keys import Secret

Variables = Mapping[str, Any]

#: The file in spark_conf_dir and in an offline bundle with the `Lock` as JSON.
LOCK = "connectors.lock"
#: For each Spark version, the list "connectors", the URL "central", and "jars", which maps a repository path to its SHA-256.
Lock = dict[str, dict[str, Any]]
#: Matches GROUP:ARTIFACT:VERSION with an optional classifier.
_COORDINATES = re.compile(r"\w[\w.-]*(:\w[\w.+-]*){2,3}", re.ASCII)
#: These patterns find the Scala version, the Hadoop version and the Spark minor version for which a jar was built.
_BUILT_FOR = {
    "Scala": SCALA_SUFFIX,
    "Hadoop": r"hadoop-(?:aws|azure|azure-datalake|aliyun|gcp)[-:](\d+\.\d+\.\d+)",
    "Spark": r"(?:spark-(?:[\w-]+-kafka-0-10|hadoop-cloud|avro|protobuf)_2\.1\d[-:]|iceberg-spark-runtime-|delta-spark_)([3-9]\.\d+)",
}
CONDITIONAL_WRITES_OPT_OUT = f"If only one driver writes at a time, you can set {CONDITIONAL_WRITES}: false in spark_defaults."
#: Matches a jar, a package or a class of Delta Lake.
_DELTA_CODE = re.compile(r"delta-(?:spark|core)_|DeltaSparkSessionExtension|DeltaCatalog")
_S3A = "org.apache.hadoop.fs.s3a."


def parse_entries(given: Iterable[Any] | None) -> list[str]:
    """Return the sorted entries of spark_connectors. Raises ValueError."""
    found = sorted({text.replace(":jar:", ":") if ":" in text else text.lower() for entry in given or () if (text := str(entry).strip())})
    for entry in found:
        if entry not in CONNECTORS and (not _COORDINATES.fullmatch(entry) or re.search(r"(?i):(latest|release)\b|SNAPSHOT|\+$", entry)):
            raise ValueError(f"{entry!r} is neither a connector's name nor the Maven coordinates of one release.")
    return found


def minor_version(version: str) -> str:
    """Return the minor version of a Spark release, such as 4.1."""
    return ".".join(version.split(".")[:2])


def describe_jar_version_mismatch(name: str, version: str, lines: Mapping[str, Mapping[str, Any]]) -> str:
    """Return why a jar's name or coordinates do not fit a Spark release, or an empty string. `lines` is cluster_spark_lines."""
    actual = {**lines.get(minor_version(version), {}), "spark": minor_version(version)}
    for subject, pattern in _BUILT_FOR.items():
        if (match := re.search(pattern, name)) and match[1] != (has := actual.get(subject.lower(), match[1])):
            return f"{name} is built for {subject} {match[1]}, but Spark {version} needs a build for {subject} {has}."
    return ""


def maven_coordinates_template(entry: str, version: str) -> str:
    """Return an entry's coordinates with placeholders, or an empty string if it has no release for a Spark version."""
    releases = CONNECTORS[entry].releases if entry in CONNECTORS else {"": entry}
    fitting = (
        first
        for first in releases
        if minor_version(first) in ("", minor_version(version)) and parse_version(first) <= parse_version(version)
    )
    return str(next(map(releases.get, fitting), ""))


def required_connectors(variables: Variables) -> list[str]:
    """Return the entries of spark_connectors, and the connectors that those entries and the catalog need. Raises ValueError."""
    names = parse_entries(variables.get("spark_connectors"))
    if "delta-connect" in names:
        names.append("delta")
    if catalog_settings.catalog_url(variables):
        names.append("postgresql")
    return parse_entries(names)


def connectors_for_version(variables: Variables, version: str = "") -> list[str]:
    """Return the entries that a Spark version gets. The default is spark_version. Raises ValueError."""
    found = required_connectors(variables)
    if not found:
        return []
    version = version or str(variables["spark_version"])
    return [
        entry
        for entry in found
        if maven_coordinates_template(entry, version)
        and not describe_jar_version_mismatch(entry, version, variables["cluster_spark_lines"])
    ]


def parse_lock(text: str | bytes) -> Lock:
    """Parse a lock file. Raises ValueError."""
    try:
        lock: Lock = json.loads(text)
        for part in lock.values():
            parse_entries(part["connectors"])
            if not all(re.fullmatch(r"(\w[\w.+-]*/){3,}\w[\w.+-]*\.jar [0-9a-f]{64}", " ".join(jar)) for jar in part["jars"].items()):
                raise ValueError
    except (ValueError, TypeError, KeyError, AttributeError):
        raise ValueError(f"{LOCK} is damaged. To resolve spark_connectors again, delete it from spark_conf_dir on the masters.") from None
    return lock


def format_lock(lock: Lock) -> str:
    """Return the content of a lock file."""
    return json.dumps(lock, indent=1, sort_keys=True) + "\n"


def repository_urls(given: Iterable[str], central: str) -> list[str]:
    """Return the URLs of spark_maven_repositories, in which "central" stands for Maven Central."""
    return [central if url == "central" else url.rstrip("/") for url in given]


def s3_locations(variables: Variables) -> dict[str, bool]:
    """Return the URLs of the cluster's S3 locations, and whether the cluster must be able to write to each."""
    given = ["s3a://" + re.sub(r"^s3[an]?://", "", str(entry).strip()) for entry in variables.get("spark_s3_locations") or ()]
    own = [str(variables.get(name)).strip() for name in ("spark_history_dir", "spark_warehouse_dir")]
    return dict.fromkeys(given, False) | {url: True for url in own if url.startswith("s3a://")}


def has_delta_lake(variables: Variables) -> bool:
    """Return whether a connector, an extra jar or a property gives jobs or Connect servers Delta Lake. The values may be invalid."""
    given = variables.get("spark_connectors")
    names = {str(entry).strip().lower() for entry in given} if isinstance(given, list | tuple) else set()
    sources = [variables.get(name) for name in ("spark_connectors", "spark_extra_jars", "spark_defaults", "spark_connect_properties")]
    return bool(names & {"delta", "delta-connect"} or _DELTA_CODE.search(str(sources)))


def uses_conditional_writes(variables: Variables) -> bool:
    """Return whether spark_defaults leaves conditional writes on."""
    defaults = flatten_properties(as_dict(variables.get("spark_defaults")) or {})
    return defaults.get(CONDITIONAL_WRITES, "").strip().lower() != "false"


def s3_conditional_writes_mode(variables: Variables) -> str:
    """Return the option of host_verify that says whether the S3 server must support conditional writes."""
    if not uses_conditional_writes(variables):
        return "unused"
    return "required" if has_delta_lake(variables) else "optional"


def s3_properties(variables: Variables, with_keys: bool = True) -> dict[str, Any]:
    """Return the properties that the spark_s3_* variables set. They name no class that a driver without the connector would load."""
    if "s3" not in parse_entries(variables.get("spark_connectors")):
        return {}
    endpoint = str(variables["spark_s3_endpoint"] or "").strip().rstrip("/")
    is_compatible = bool(endpoint) and ".amazonaws.com" not in endpoint
    found = {
        "committer.name": "magic",
        # By default, a commit aborts all uploads below its directory, including those of other jobs.
        "committer.abort.pending.uploads": "false",
        # Each JVM expands these variables. A sparkd worker sets LOCAL_DIRS to directories that it removes with the application.
        "buffer.dir": "${env.LOCAL_DIRS:-${env.SPARK_LOCAL_DIRS:-${java.io.tmpdir}}}",
        "endpoint": endpoint,
        "endpoint.region": variables["spark_s3_region"] or ("us-east-1" if is_compatible else ""),
        "path.style.access": is_compatible,
    }
    if variables["spark_s3_access_key"]:
        # This is Hadoop's default without the instance role. Hadoop 3.4 and later translate the last name for their AWS SDK.
        static, environment = f"{_S3A}SimpleAWSCredentialsProvider", "com.amazonaws.auth.EnvironmentVariableCredentialsProvider"
        found["aws.credentials.provider"] = [f"{_S3A}TemporaryAWSCredentialsProvider", static, environment]
        for bucket in (url.split("/")[2] for url in s3_locations(variables) if with_keys):
            found[f"bucket.{bucket}.aws.credentials.provider"] = static
            found |= {
                f"bucket.{bucket}.{kind}.key": Secret(str(variables[f"spark_s3_{kind}_key"]).strip()) for kind in ("access", "secret")
            }
    return {f"spark.hadoop.fs.s3a.{key}": value for key, value in found.items() if value}
