"""The certificate files that a host needs, with their purposes and permissions."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Purpose:
    """What a key is used for. `name` is its key in certificates_provided."""

    name: str
    kind: str
    server: bool
    client: bool
    #: Without a CA key, the provided certificate of one of these purposes is used instead.
    substitutes: tuple[str, ...] = ()


MASTER_WEB = Purpose("master_web", "web", server=True, client=True)
HOST_WEB = Purpose("host_web", "web", server=True, client=False)
APPLICATION_WEB = Purpose("application_web", "web", server=True, client=False)
PROBE_WEB = Purpose("probe_web", "web", server=False, client=True, substitutes=("master_web",))
MASTER_ZOOKEEPER = Purpose("master_zookeeper", "zookeeper", server=False, client=True)
ZOOKEEPER_SERVER = Purpose("zookeeper_server", "zookeeper", server=True, client=True)
PROBE_ZOOKEEPER = Purpose("probe_zookeeper", "zookeeper", server=False, client=True, substitutes=("master_zookeeper", "zookeeper_server"))
PURPOSES = (MASTER_WEB, HOST_WEB, APPLICATION_WEB, PROBE_WEB, MASTER_ZOOKEEPER, ZOOKEEPER_SERVER, PROBE_ZOOKEEPER)
#: The only name in an APPLICATION_WEB certificate. The leader does not verify the name of an application's web UI.
APPLICATION_NAME = "spark-application"


@dataclass(frozen=True, slots=True)
class File:
    """A PEM file that root owns. It contains a key for `purpose`, or the CA certificates if `purpose` is None."""

    path: str
    kind: str
    needed: bool
    purpose: Purpose | None = None
    mode: str = "0600"
    group: str = "root"
    store: str = ""  # the path of a PKCS12 copy for Java
    readers: tuple[str, ...] = ()  # more groups with the permissions of `group`


def all_possible_certificate_files(variables: Mapping[str, Any]) -> list[File]:
    """Return every certificate file that can exist on a host, and whether this host needs it."""
    access = variables["cluster_access_dir"]
    is_master, is_server = variables["cluster_is_master"], variables["cluster_is_zookeeper"]
    web = variables["cluster_secure"]
    spark = web and variables["cluster_has_spark"]
    zookeeper = variables["zookeeper_tls"] and (is_master or is_server)
    masters, submitters = variables["cluster_master_group"], variables["spark_submit_group"]
    separate = spark and bool(variables.get("spark_separate_users"))
    host_key_group, jobs = (variables["spark_group"], [variables["spark_jobs_group"]]) if separate else (submitters, [])

    def build_key_file_entry(variable: str, needed: bool, purpose: Purpose, group: str, store: str = "", *readers: str) -> File:
        return File(variables[variable], purpose.kind, needed, purpose, "0640", group, store, readers)

    return [
        File(variables["cluster_web_ca"], "web", spark, mode="0644", store=variables["cluster_web_trust_store"]),
        build_key_file_entry("cluster_master_web_key", web and is_master, MASTER_WEB, masters),
        build_key_file_entry("cluster_host_web_key", spark, HOST_WEB, host_key_group, variables["cluster_host_key_store"]),
        build_key_file_entry(
            "cluster_application_web_key", separate, APPLICATION_WEB, submitters, variables["cluster_application_key_store"], *jobs
        ),
        File(variables["cluster_zookeeper_ca"], "zookeeper", zookeeper, mode="0644"),
        build_key_file_entry("cluster_master_zookeeper_key", zookeeper and is_master, MASTER_ZOOKEEPER, masters),
        build_key_file_entry("cluster_zookeeper_server_key", zookeeper and is_server, ZOOKEEPER_SERVER, variables["zookeeper_user"]),
        File(f"{access}/zookeeper.pem", "zookeeper", zookeeper, PROBE_ZOOKEEPER),
        File(f"{access}/zookeeper-ca.pem", "zookeeper", zookeeper),
        File(f"{access}/web.pem", "web", web, PROBE_WEB),
        File(f"{access}/web-ca.pem", "web", web),
    ]


def stored_ca_path(variables: Mapping[str, Any], kind: str) -> str:
    """Return the path at which a master stores a generated CA and its key."""
    return f"{variables['cluster_ca_dir']}/{kind}.pem"


def unused_paths(variables: Mapping[str, Any]) -> list[str]:
    """Return the paths that a host does not need. A master keeps the CA keys, so that the cluster can be secured again with them."""
    every = all_possible_certificate_files(variables)
    paths = [] if variables["cluster_is_master"] else [variables["cluster_ca_dir"]]
    if not any(file.needed for file in every):
        return [*paths, variables["cluster_tls_dir"], variables["cluster_access_dir"]]
    paths += [] if variables["cluster_secure"] else [f"{variables['cluster_access_dir']}/token"]
    return paths + [path for file in every if not file.needed for path in (file.store, file.path) if path]
