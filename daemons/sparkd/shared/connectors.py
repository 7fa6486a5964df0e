"""The named connectors: their Maven coordinates and their Spark properties. The roles and the worker share this module. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field

#: The file in a Spark home that lists its connectors, one on each line.
INSTALLED = "extra-jars/connectors"
#: The property that lists the connectors whose classes a configuration names.
MARKER = "spark.ha.connectors"
#: The only property of the table whose value is a list.
EXTENSIONS = "spark.sql.extensions"
#: The property that lists the modules which Spark omits when it resolves spark.jars.packages.
EXCLUDES = "spark.jars.excludes"
#: The property whose value false turns off the conditional writes of sparkd-writes.jar.
CONDITIONAL_WRITES = "spark.ha.conditionalWrites"
#: Hadoop's own switch. Delta Lake 4.5 sends conditional writes without sparkd-writes.jar unless this property is false.
S3A_CONDITIONAL_CREATE = "spark.hadoop.fs.s3a.create.conditional.enabled"


@dataclass(frozen=True, slots=True)
class Connector:
    """A row of the table.

    `releases` maps the first supported release of each Spark minor version, or "" for all versions, to coordinates. `classes` has the
    properties that name the connector's classes. Drivers inherit the host's properties that start with one of the prefixes in `settings`.
    """

    releases: Mapping[str, str]
    classes: Mapping[str, str] = field(default_factory=dict)
    settings: tuple[str, ...] = ()
    catalogs: tuple[str, ...] = ()  # The packages of the catalog classes that users configure.


CONNECTORS = {
    "s3": Connector(
        # In earlier patch releases, the commit protocol turns a dynamic overwrite into an append on all other file systems (SPARK-56588).
        dict.fromkeys(
            ("3.5.9", "4.0.4", "4.1.2", "4.2.0", "4.3.0"),
            "org.apache.hadoop:hadoop-aws:{hadoop} org.apache.spark:spark-hadoop-cloud_{scala}:{spark}",
        ),
        {
            "spark.sql.sources.commitProtocolClass": "org.apache.spark.internal.io.cloud.PathOutputCommitProtocol",
            "spark.sql.parquet.output.committer.class": "org.apache.spark.internal.io.cloud.BindingParquetOutputCommitter",
            # Hadoop defines these two properties only for s3a: URLs. In a JVM with sparkd-writes.jar, fs.s3a.impl names a subclass.
            "spark.hadoop.fs.s3.impl": "${fs.s3a.impl}",
            "spark.hadoop.mapreduce.outputcommitter.factory.scheme.s3": "org.apache.hadoop.fs.s3a.commit.S3ACommitterFactory",
        },
        ("spark.hadoop.fs.s3a.", "spark.sql.warehouse.dir", CONDITIONAL_WRITES),
    ),
    "iceberg": Connector(
        dict.fromkeys(("3.5.0", "4.0.0", "4.1.0"), "org.apache.iceberg:iceberg-spark-runtime-{minor}_{scala}:1.12.0"),
        {EXTENSIONS: "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions"},
        ("spark.sql.catalog.", "spark.sql.defaultCatalog", "spark.sql.iceberg."),
        ("org.apache.iceberg.",),
    ),
    "delta": Connector(
        {"3.5.3": "io.delta:delta-spark_{scala}:3.3.3"}
        | dict.fromkeys(("4.0.1", "4.1.0", "4.2.0"), "io.delta:delta-spark_{minor}_{scala}:4.4.1")
        | {"4.3.0": "io.delta:delta-spark_{minor}_{scala}:4.5.0"},
        {
            EXTENSIONS: "io.delta.sql.DeltaSparkSessionExtension",
            "spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog",
        },
        ("spark.delta.", "spark.databricks.delta.", "spark.io.delta."),
    ),
    # This plugin is not part of delta, because its gRPC and Protocol Buffers would replace the versions in users' own jars.
    "delta-connect": Connector(
        # The plugin needs a newer protobuf-java than it declares.
        {"4.1.0": "io.delta:delta-connect-server_{minor}_{scala}:4.4.1 com.google.protobuf:protobuf-java:3.25.9"},
        {
            "spark.connect.extensions.relation.classes": "org.apache.spark.sql.connect.delta.DeltaRelationPlugin",
            "spark.connect.extensions.command.classes": "org.apache.spark.sql.connect.delta.DeltaCommandPlugin",
        },
    ),
    # Only the jobs that select this engine load it. See native_engine.py.
    "comet": Connector({"4.1.0": "org.apache.datafusion:comet-spark-spark{minor}_{scala}:1.3.0"}),
    "kafka": Connector({"": "org.apache.spark:spark-sql-kafka-0-10_{scala}:{spark}"}, settings=("spark.kafka.",)),
    "postgresql": Connector({"": "org.postgresql:postgresql:42.7.15"}),
}
#: Maps a release to the Maven group that is excluded from its dependencies.
EXCLUDED_GROUPS = {
    # The required release of this client does not resolve. Only tables in Unity Catalog need the client.
    "io.delta:delta-spark_4.3_2.13:4.5.0": "io.unitycatalog",
}


def add_connector_properties(
    given: Mapping[str, str], installed: Collection[str], defaults: Mapping[str, str] | None = None
) -> dict[str, str]:
    """Return the properties of a driver whose Spark has the `installed` connectors.

    `given` takes precedence. It may come from a configuration for other connectors, whose classes are then removed.
    `defaults` holds the host's spark-defaults.conf.
    """
    rows = _look_up_connectors(installed)
    prefixes = tuple(prefix for row in rows for prefix in (*row.settings, *row.classes))
    found = {key: value for key, value in _remove_uninstalled_connectors(defaults or {}, installed).items() if key.startswith(prefixes)}
    found |= _remove_uninstalled_connectors(given, installed)
    for row in rows:
        for key, name in row.classes.items():
            found.setdefault(key, name)
            if key == EXTENSIONS and name not in _split_comma_list(found[key]):
                found[key] = ",".join([*_split_comma_list(found[key]), name])
    if "s3" in installed:
        found |= conditional_write_properties(found)
    return found | ({MARKER: ",".join(installed)} if installed else {})


def conditional_write_properties(properties: Mapping[str, str]) -> dict[str, str]:
    """Return Hadoop's switch with the value of CONDITIONAL_WRITES, if that is set. A job's true must replace the cluster's false."""
    if CONDITIONAL_WRITES not in properties:
        return {}
    is_turned_off = properties[CONDITIONAL_WRITES].strip().lower() == "false"
    return {S3A_CONDITIONAL_CREATE: "false" if is_turned_off else "true"}


def exclude_delta_download(properties: Mapping[str, str], installed: Collection[str]) -> dict[str, str]:
    """Return properties with which Spark does not download Delta Lake if that connector is installed.

    configure_spark_with_delta_pip always requests the download, although the installed jar comes first on the class path.
    """
    if "delta" not in installed:
        return dict(properties)
    excluded = dict.fromkeys([*_split_comma_list(properties.get(EXCLUDES, "")), "io.delta:delta-spark_*"])
    return {**properties, EXCLUDES: ",".join(excluded)}


def _remove_uninstalled_connectors(properties: Mapping[str, str], installed: Collection[str]) -> dict[str, str]:
    """Return the properties without the classes that were added for connectors that are not installed."""
    found = dict(properties)
    for row in _look_up_connectors(name for name in _split_comma_list(found.pop(MARKER, "")) if name not in installed):
        for key, name in row.classes.items():
            if rest := [item for item in _split_comma_list(found.pop(key, "")) if item != name]:
                found[key] = ",".join(rest)
        # Every query loads these two catalogs. Other catalogs are loaded only when a query names them.
        if found.get(f"spark.sql.catalog.{found.get('spark.sql.defaultCatalog')}", "").startswith(row.catalogs):
            del found["spark.sql.defaultCatalog"]
        if found.get("spark.sql.catalog.spark_catalog", "").startswith(row.catalogs):
            del found["spark.sql.catalog.spark_catalog"]
    return found


def _look_up_connectors(names: Iterable[str]) -> list[Connector]:
    return [CONNECTORS[name] for name in names if name in CONNECTORS]


def _split_comma_list(text: str) -> list[str]:
    return text.replace(",", " ").split()
