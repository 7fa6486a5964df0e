"""What the inventory requires of a host. requirements.py builds these structures."""

from collections.abc import Mapping
from typing import Any, NotRequired, Required, TypedDict


class RuntimesRequest(TypedDict):
    """The acceptable versions of Python and Java, from install/software/runtimes.py."""

    root: str
    spark: list[str]
    cache_dir: str
    bundle: str
    python: list[str]
    java: list[str]
    python_checksum: str
    java_checksum: str


class RequiredPort(TypedDict):
    """A port on which a service will listen. `what` describes the listener in messages."""

    port: int
    variable: str
    what: str


class WantedAccount(TypedDict):
    """A "user" or a "group". `id` is 0 unless the inventory sets it."""

    kind: str
    name: str
    id: int


class ForeignRequest(TypedDict):
    """The locations and accounts that the roles use. Preflight only passes `spark` and `zookeeper` on to the package ownership."""

    replace: bool
    logins: bool
    spark: NotRequired[dict[str, Any]]
    zookeeper: NotRequired[dict[str, Any]]


class MasterAccount(TypedDict, total=False):
    """The masters' own account. It is empty except on the masters of a secure cluster."""

    name: str
    id: int


class SecurityRequest(TypedDict):
    """The required security settings, and the files that contain the deployed settings."""

    secure: bool
    unset: list[str]  # The security variables that the user has not set.
    users: bool
    account: MasterAccount
    zookeeper_tls: bool
    secret: str  # A fingerprint.
    rotate: bool
    shared: bool
    cipher: str
    daemons: str
    store: str
    defaults_file: str
    zoo_cfg: str
    place_files: list[str]
    secrets_dir: str
    state_dir: str


class LauncherRequest(TypedDict):
    """The launcher's settings. `code` has the paths from which the launcher runs as root, by variable."""

    limits: bool
    users: bool
    code: dict[str, str]


class PortRangesRequest(TypedDict, total=False):
    """The variables that define the applications' port ranges. It is empty for an open cluster."""

    variables: dict[str, int]
    worker: bool
    cores: int


class LayoutRequest(TypedDict):
    """Where to read the deployed layout. The action preflight_host adds `host`, so that hosts can share a profile."""

    master: bool
    conf_dir: str
    host: NotRequired[str]


class NetworkRequest(TypedDict):
    """The kinds of hosts to which a host belongs, the kind that must reach each of its ports, and the ports that clients need."""

    kinds: list[str]
    ports: dict[str, str]
    client_ports: list[int]


class SizesRequest(TypedDict):
    """The sizes in spark_defaults. On a worker, `offer` has the configured memory in MiB and the cores."""

    properties: dict[str, str]
    offer: list[float]


class AutoSizeRequest(TypedDict):
    """A host's settings for spark_auto_size. `cores` and `memory_mb` are its explicit offer, or 0."""

    cores: int
    memory_mb: int
    services_mb: int
    limits: bool
    properties: dict[str, str]


class PathUse(TypedDict, total=False):
    """The fields of unit_paths.Use, without the false flags."""

    variable: Required[str]
    path: Required[str]
    write: bool
    managed: bool
    lasting: bool
    executable: bool
    optional: bool
    must_exist: bool
    acls: bool
    scratch: bool


class AccountPaths(TypedDict):
    """The paths that one account must be able to use."""

    user: str
    group: str
    uses: list[PathUse]


class StorageRequest(TypedDict):
    """The directories to inspect. Only a host with both ZooKeeper and a worker has `zookeeper_log` and `scratch`."""

    accounts: list[AccountPaths]
    recovery: str
    forget_mount: str
    zookeeper_log: NotRequired[str]
    scratch: NotRequired[list[str]]


class Profile(TypedDict):
    """The requirements that equal hosts share. A value is empty if it does not apply to the host."""

    runtimes: RuntimesRequest
    spark_python: str
    labelled: dict[str, str]  # The paths whose SELinux label matters, by variable.
    debian_sources: dict[str, str]
    external: str  # The connection string of an external ensemble.
    sessions: bool  # That ensemble must allow the command "cons".
    sparkd_python: str
    ports: list[RequiredPort]
    paths: list[str]  # The directories that need free space.
    resolves_names: bool
    spark_version: str
    daemons: str
    migrating: bool
    programs: dict[str, str]  # Each program maps to the variable that names it.
    tmp_dir: str
    master_page: str
    accept_application_loss: bool
    spark_root: str
    spark_home: str
    units: list[str]
    extra_versions: list[str]
    connect: bool
    s3_event_logs: str
    native_engine: bool
    accounts: dict[str, WantedAccount]
    shared_directories: list[str]
    foreign: ForeignRequest
    security: SecurityRequest
    launcher: LauncherRequest
    port_ranges: PortRangesRequest
    layout: LayoutRequest
    network: NetworkRequest
    sizes: SizesRequest
    auto_size: AutoSizeRequest | None
    accept_new_defaults: bool
    storage: StorageRequest
    java_home: str
    java_version: int
    myid: int
    myid_file: str


class Requirements(Profile):
    """One host's requirements. `names` maps each name that the host must resolve to the expected address."""

    names: dict[str, str]


class ClusterPlan(TypedDict):
    """The requirements of all cluster hosts. `hosts` has each host's index in `profiles`."""

    profiles: list[Profile]
    hosts: dict[str, int]
    names: dict[str, str]
    settings: str  # The digests of the hosts' settings, separated by spaces and sorted by host name.


class ProbeArguments(TypedDict, total=False):
    """The options of the module preflight_host. An omitted option reaches the module as an empty value."""

    ports: list[int]
    paths: list[str]
    names: list[str]
    myid_file: str
    java_home: str
    sparkd_python: str
    units: list[str]
    programs: list[str]
    tmp_dir: str
    spark_root: str
    spark_home: str
    foreign: ForeignRequest
    storage: StorageRequest
    security: SecurityRequest
    accounts: dict[str, WantedAccount]
    launcher: LauncherRequest
    layout: LayoutRequest
    master_page: str


#: The requirements of every cluster host, including the hosts outside this run.
NeedsByHost = Mapping[str, Requirements]
