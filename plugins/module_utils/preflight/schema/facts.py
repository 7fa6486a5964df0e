"""What preflight measures on a host. The module preflight_host and the files *_probe.py build these structures."""

from collections.abc import Mapping
from typing import NotRequired, TypedDict

from ...deployment.records import HostDeployment


class SystemSurvey(TypedDict):
    """What the shell script of install/software/survey.py finds, even on a host without Python."""

    distribution: str
    version: str
    machine: str
    uid: str
    glibc: str
    systemd: str
    fips: str
    selinux: str
    fapolicyd: str
    python_link: str
    java_link: str
    programs: list[str]
    pythons: dict[str, list[str]]
    javas: dict[str, str]
    labels: dict[str, str]


class DiskSpace(TypedDict):
    """The free space of a directory's file system."""

    path: str
    device: int
    free_mb: int


class SocketProcess(TypedDict):
    """The process that holds a socket."""

    pid: int
    name: str
    unit: str


class PortHolder(SocketProcess):
    """The owner of a listening port. If the process is hidden, `pid` is 0 and `units` has the services that run as `user`."""

    user: str
    units: NotRequired[list[str]]


class Distribution(TypedDict):
    """The fields of /etc/os-release."""

    id: str
    version: str
    name: str


class ForeignConflict(TypedDict):
    """The fields of ownership.survey.Conflict."""

    component: str
    kind: str
    path: str
    variable: str
    paths: list[str]
    detail: str
    obstacle: str
    warning: bool


class ForeignFacts(TypedDict, total=False):
    """The conflicts with other software, and this project's units and accounts. It is empty on a host without Spark or ZooKeeper."""

    conflicts: list[ForeignConflict]
    units: list[str]
    accounts: list[str]
    pending: bool  # The role takeover must run.


class PathLocation(TypedDict):
    """A path's target and file system, from mounts.find_path_file_system."""

    real: str
    mount: str
    type: str
    options: list[str]
    unmounted: str
    expected_by: str
    only_recorded: NotRequired[bool]  # Only the master's unit file expects the mount.


class RecoveryState(TypedDict):
    """Whether a recovery directory has the marker file, and the id of the sparkd cluster in it."""

    path: str
    marked: bool
    cluster: str


class StorageFacts(TypedDict):
    """The state of the requested directories. The keys of `denied` and `unwritable` are users."""

    paths: dict[str, PathLocation]
    denied: dict[str, dict[str, str]]
    unwritable: dict[str, list[str]]
    without_acls: NotRequired[list[str]]
    disks: NotRequired[dict[str, list[str]]]
    recovery: NotRequired[RecoveryState]


class InstalledCertificate(TypedDict):
    """A certificate file, with its times in seconds since the epoch."""

    path: str
    not_after: int
    renew_after: int


class SecurityFacts(TypedDict, total=False):
    """The deployed security settings. It is empty on a host outside the cluster."""

    services: list[str]
    secure: bool
    users: bool
    certificates: list[InstalledCertificate]
    user_files: bool
    unfinished: bool  # A change of the security settings was interrupted.
    separating: bool  # That change turns separate users on.
    secret: str  # A fingerprint.
    cipher: str
    zookeeper_tls: bool | None
    accounts: dict[str, dict[str, int]]
    store: str
    master_secrets: str  # One fingerprint of all secrets and CAs. It is empty unless the host has a master.
    secret_versions: str  # A fingerprint of the host's versions file.


class AccountFacts(TypedDict):
    """A host's accounts. The keys of both mappings are variables such as spark_uid."""

    ids: dict[str, int]  # The ids of the accounts that exist.
    holders: dict[str, str]  # The other accounts that have a configured id.
    network_mounts: list[str]


class LauncherFacts(TypedDict):
    """The launcher's prerequisites. `controllers` is measured only with spark_job_limits."""

    installed: bool
    untrusted: dict[str, str]
    controllers: NotRequired[list[str]]


class LayoutFacts(TypedDict, total=False):
    """The deployed addresses and host order. It is empty on a host outside the cluster."""

    address: str
    bindable: list[str]
    has_spark: bool
    network_test: str
    defaults_record: str
    # Only a master reports the following keys.
    addresses: str
    capacities: str
    order: dict[str, str]


class ActiveApplication(TypedDict):
    """An application that a master lists."""

    id: str
    name: str
    user: str


class MasterFacts(TypedDict, total=False):
    """The state of the host's master. It is empty if no master responds."""

    status: str
    apps: list[ActiveApplication]
    running_drivers: list[str]
    owners: dict[str, str]


class SparkProcess(TypedDict):
    """A process that uses an installed Spark version, with the fields of version_users.User."""

    version: str
    pid: int
    program: str
    user: str
    application: str
    linked: bool


class HostFacts(TypedDict):
    """All measurements of one host. Every key is present, and a measurement that was not requested is empty."""

    time: float
    root: bool
    python: list[int]
    systemd: bool
    memory_mb: int
    cores: int
    usable_cores: int
    disks: list[DiskSpace]
    ports: dict[str, PortHolder]
    names: dict[str, list[str]]
    distribution: Distribution
    myid: str
    java: str
    sparkd_python: str
    machine: str
    cpu_flags: list[str]
    daemons: dict[str, str]  # The daemon implementation of each running unit.
    sparkd_releases: dict[str, str]  # The release of each running unit's sparkd, or an empty string.
    foreign: ForeignFacts
    storage: StorageFacts
    security: SecurityFacts
    accounts: AccountFacts
    launcher: LauncherFacts
    layout: LayoutFacts
    deployment: HostDeployment
    master: MasterFacts
    hostname: str
    programs: dict[str, str]
    noexec: bool
    spark_installed: str
    spark_has_connect: bool
    spark_has_s3: bool
    python_packages: bool
    spark_users: list[SparkProcess]


FactsByHost = Mapping[str, HostFacts]
