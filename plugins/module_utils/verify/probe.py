"""Check a host's installation by using it as unprivileged users. This code runs as root and starts no Spark process."""

from __future__ import annotations

import contextlib
import grp
import hashlib
import json
import os
import pwd
import re
import shlex
import signal
import stat
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

from ..install.access.account_ids import REPAIR
from ..install.settings.connectors import CONDITIONAL_WRITES_OPT_OUT
from ..mounts import directories_on_missing_disks
from ..services.excerpt import build_log_excerpt
from ..services.journal import read_configured_secrets
from ..untrusted_files import read_text_or_empty, switch_effective_user
from . import rules
from .rules import Findings, Session

TIMEOUT_S = 120
PATH = "/usr/local/bin:/usr/bin:/bin"
ORDINARY_USER = "nobody"
#: The files of spark_conf_dir that every application reads.
CONFIGURATION = ("spark-env.sh", "spark-defaults.conf", "log4j2.properties")
#: PAM loads the variables in this file before it starts a login shell.
PAM_ENVIRONMENT = "/etc/environment"
#: The number of a group's members whose access is tested. A group from a directory service can have thousands.
MAX_TESTED_MEMBERS = 50
MARKER = "--spark-ha-result--"

#: Prints the environment that spark-submit computes before it starts Java.
ENVIRONMENT = f"""
export SPARK_HA_SUBMIT="$(type -P spark-submit)"
if [ -z "${{SPARK_HOME:-}}" ] && [ -n "$SPARK_HA_SUBMIT" ]; then SPARK_HOME=$(dirname "$(dirname "$SPARK_HA_SUBMIT")"); fi
export SPARK_HOME
. "$SPARK_HOME/bin/load-spark-env.sh"
printf '%s' '{MARKER}'
exec /usr/bin/env -0
"""
PYTHON_VERSION = f"import sys; print('{MARKER}%d.%d' % sys.version_info[:2])"
IMPORT_PYSPARK = f"{PYTHON_VERSION}; import os, pyspark; print(os.path.realpath(pyspark.__file__))"
#: A script that tests whether a directory is writable. If it is missing, the nearest parent is tested, because Spark would create it.
WRITE = """
directory=$1
while [ ! -e "$directory" ]; do directory=$(dirname "$directory"); done
file=$(mktemp "$directory/.spark-ha-verify.XXXXXX") || exit
echo test > "$file"; status=$?
rm -f "$file"; exit $status
"""
CONDITIONAL_STEP = "write conditionally to"
#: A PySpark program that tests the S3 locations in its arguments, and prints the step that failed in each. It sends the same conditional
#: writes as sparkd-writes.jar, which a new host does not have yet. Spark 4.0 cannot send them, which preflight reports.
S3 = f"""
import sys, tempfile, uuid, pyspark
pyspark.SparkContext._ensure_initialized()
jvm = pyspark.SparkContext._jvm
apache = jvm.org.apache
conf = apache.spark.deploy.SparkHadoopUtil.get().newConfiguration(apache.spark.SparkConf())
for key, value in (("retry.limit", "0"), ("attempts.maximum", "1"), ("connection.establish.timeout", "15000")):
    conf.set("fs.s3a." + key, value)
IF_ABSENT = "fs.option.create.conditional.overwrite"
HAS_SDK_1 = apache.hadoop.util.VersionInfo.getVersion() == "3.3.4"

def put_if_absent(files, path):
    if not HAS_SDK_1:
        files.createFile(path).must(IF_ABSENT, "true").build().close()
        return
    with tempfile.NamedTemporaryFile() as empty:
        request = files.getWriteOperationHelper().createPutObjectRequest(files.pathToKey(path), jvm.java.io.File(empty.name))
        request.putCustomRequestHeader("If-None-Match", "*")
        files.getAmazonS3ClientForTesting("verification").putObject(request)

def check_condition(files, path):
    put_if_absent(files, path)
    try:
        put_if_absent(files, path)
    except Exception as error:
        if "Status Code: 412" not in str(error):
            raise
    else:
        raise AssertionError("The server ignores the header If-None-Match, and has replaced an existing object")
    finally:
        files.delete(path, False)

for url in sys.argv[1:]:
    step, path = "list", apache.hadoop.fs.Path(url.rstrip("/") + "/.spark-ha-verify-" + uuid.uuid4().hex)
    try:
        (files := path.getFileSystem(conf)).exists(path)
        step = "write to"
        files.mkdirs(path.getParent())
        (stream := files.create(path)).writeUTF(url)
        stream.close()
        step = "read from"
        assert files.open(path).readUTF() == url
        step = "delete from"
        assert files.delete(path, False)
        step = "{CONDITIONAL_STEP}"
        if HAS_SDK_1 or files.hasPathCapability(path, IF_ABSENT):
            check_condition(files, path.suffix("-conditional"))
    except Exception as error:
        print("{MARKER}" + url, step, " ".join(str(getattr(error, "java_exception", error)).split()), sep="\\t")
"""


@dataclass(frozen=True)
class Request:
    """The options of the module host_verify."""

    user: str
    spark_home: str
    conf_dir: str
    java_versions: Sequence[int] = ()
    programs: Sequence[str] = ()
    worker_unit: str = ""
    directories: Sequence[str] = ()
    warehouse: str = ""
    warehouse_peer: str = ""
    connect_unit: str = ""
    connect_user: str = ""
    job_user: str = ""
    s3_locations: Mapping[str, bool] = field(default_factory=dict)
    s3_conditional_writes: str = "optional"


@dataclass(frozen=True)
class Account:
    """The identity under which a check runs."""

    name: str
    uid: int
    gid: int
    groups: Sequence[int]
    home: str


def find_account(name: str) -> Account | None:
    """Return a user's account, or None if there is no such user."""
    try:
        entry = pwd.getpwnam(name)
    except KeyError:
        return None
    return Account(name, entry.pw_uid, entry.pw_gid, os.getgrouplist(name, entry.pw_gid), entry.pw_dir)


def installation_fingerprint(request: Request) -> str:
    """Return a digest that changes when the request, the configuration, a login profile, a program or a directory's permissions change."""
    user = find_account(request.user)
    files = [Path(path) for path in (request.spark_home, *request.programs, "/etc/profile", PAM_ENVIRONMENT)]
    profiles = [Path(user.home, name) for name in (".profile", ".bash_profile", ".bashrc") if user]
    files += profiles
    owner = pwd.struct_passwd((user.name, "", user.uid, user.gid, "", user.home, "")) if user else None
    for directory in (request.conf_dir, "/etc/profile.d"):
        # Exclude the worker list. It changes on every host whenever a worker is added, which would repeat the verification needlessly.
        files += sorted(path for path in Path(directory).glob("*") if path.name not in ("workers", "slaves"))
    state: list[object] = [asdict(request), user and asdict(user)]
    if request.worker_unit:
        files += sorted(Path("/etc/systemd/system", f"{request.worker_unit}.d").glob("*"))
        # The worker's unit records the checksums of its configuration when it starts. Include them, so that the verification runs again
        # after the worker has restarted with different systemd sandbox settings.
        state.append(read_text_or_empty(Path("/run", request.worker_unit.removesuffix(".service"), "started-with")))
    if request.warehouse:
        with contextlib.suppress(OSError), switch_effective_user(owner):  # NFS may map root to an unprivileged user.
            info = Path(request.warehouse).stat()
            members = _list_group_members(info.st_gid)
            state.append([os.path.realpath(request.warehouse), info.st_ino, info.st_mode, info.st_uid, info.st_gid, members])
    for path in (*files, *map(Path, (request.conf_dir, *filter(None, request.directories)))):
        with contextlib.suppress(OSError), switch_effective_user(owner if path in profiles else None):
            info = path.stat()
            changed = info.st_ctime_ns if stat.S_ISREG(info.st_mode) else 0
            state.append([str(path.resolve()), info.st_ino, info.st_mode, info.st_uid, info.st_gid, changed])
    return hashlib.sha256(json.dumps(state).encode()).hexdigest()


class Verification:
    """One run of all checks. ``complete`` is false if a check had to be skipped and should be repeated by the next run."""

    def __init__(self, request: Request) -> None:
        self.request = request
        self.found = Findings()
        self.complete = True
        self.defaults = rules.parse_spark_defaults(read_text_or_empty(Path(request.conf_dir, "spark-defaults.conf")))
        self._imported: set[tuple[str, str]] = set()

    def run_checks(self) -> Findings:
        """Run the checks and return their findings."""
        request, spark = self.request, find_account(self.request.user)
        if spark is None:
            return Findings([f"The user {request.user} (spark_user) does not exist. Run site.yml without --tags."])
        unit = {"SPARK_HOME": request.spark_home, "SPARK_CONF_DIR": request.conf_dir, "PATH": f"{request.spark_home}/bin:{PATH}"}
        environment = self._load_spark_environment(spark, unit, login=False)
        if environment is None:
            return self.found
        if request.s3_locations:
            return self._check_s3_access(spark, environment)
        service = self._probe_spark_java_and_python(spark, environment, PYTHON_VERSION)
        ordinary = find_account(ORDINARY_USER) or Account(ORDINARY_USER, 65534, 65534, (), "/")
        if private := _find_private_parent_dir([service.spark_home, service.conf_dir, service.java, service.python]):
            self.found.warnings.append(
                f"Ordinary users cannot run Spark, because they cannot enter {private}. To allow it: chmod o+x {private}"
            )
        else:
            self._check_user_login_shell(ordinary, spark, service)
        # Check the Spark user only if no problem was found so far. A problem of the ordinary user would usually be reported twice.
        if not self.found.problems:
            self._check_user_login_shell(spark, spark, service)
        warehouse = (
            [request.warehouse]
            if request.warehouse and self._verify_warehouse_is_usable(spark) and self._check_user_can_create_tables(spark)
            else []
        )
        if warehouse:
            self._check_group_can_enter_warehouse(spark)
        if request.worker_unit:
            directories = rules.worker_directories([*request.directories, *warehouse], environment, self.defaults)
            missing = directories_on_missing_disks()  # Preflight and the status report these directories.
            self._check_directories_writable(spark, "worker", request.worker_unit, [path for path in directories if path not in missing])
        if request.connect_unit and warehouse:
            self._check_directories_writable(
                find_account(request.connect_user or spark.name) or spark, "Connect server", request.connect_unit, warehouse
            )
        return self.found

    def _check_s3_access(self, spark: Account, environment: Mapping[str, str]) -> Findings:
        home, locations = self.request.spark_home, self.request.s3_locations
        variables = {"PYTHONPATH": _spark_python_path(home), "PYSPARK_SUBMIT_ARGS": "--master local --deploy-mode client pyspark-shell"}
        output, error = self._run_as_user(spark, [sys.executable, "-B", "-c", S3, *locations], {**environment, **variables})
        failures = [text.splitlines()[0].split("\t") for text in output.split(MARKER)[1:]]
        for url, step, cause in [(", ".join(locations), "list", error)] if error else failures:
            if step == CONDITIONAL_STEP:
                self._report_conditional_write_error(url, cause)
                continue
            (self.found.problems if step == "list" or locations[url] else self.found.warnings).append(
                f"Spark cannot {step} {url}: {self._masked_output_tail(re.sub(r's3a://[^ ]+ ', '', cause))}. Check that the bucket exists, "
                "and check "
                "spark_s3_endpoint, spark_s3_region, and the permissions of spark_s3_access_key or of the instance role. If a private CA "
                "issued the server's certificate, add that CA to Java's trust store on all hosts."
            )
        return self.found

    def _report_conditional_write_error(self, url: str, cause: str) -> None:
        message = (
            f"Spark cannot {CONDITIONAL_STEP} {url}: {self._masked_output_tail(cause)}. "
            "Delta Lake and the checkpoints of streams need conditional "
            "writes, so that only one driver commits a version. Upgrade the S3 server to a release that supports If-None-Match. "
            f"{CONDITIONAL_WRITES_OPT_OUT}"
        )
        if self.request.s3_conditional_writes == "required":
            self.found.problems.append(message)
        elif self.request.s3_conditional_writes == "optional":
            self.found.warnings.append(message)

    def _check_user_login_shell(self, user: Account, spark: Account, service: Session) -> None:
        environment = self._load_spark_environment(user, rules.parse_etc_environment(read_text_or_empty(Path(PAM_ENVIRONMENT))), login=True)
        if environment is None:
            return
        directory, hidden = _realpath_if_absolute(environment.get("SPARK_CONF_DIR", "")), False
        directory = directory if rules.is_within_directory(directory, service.conf_dir) else service.conf_dir
        for path in (Path(directory, name) for name in CONFIGURATION):
            if (directory != service.conf_dir and not path.exists()) or not self._run_as_user(user, ["head", "-c0", str(path)], {})[1]:
                continue
            if user != spark and path.exists() and rules.is_restricted_to_spark_group(path.stat().st_mode, path.stat().st_gid, spark.gid):
                hidden |= path.name == "spark-env.sh"
            else:
                self.found.problems.append(f"The user {user.name} cannot read {path}. Check the permissions with: namei -l {path}")
                return
        # `hidden` means that this user cannot read spark-env.sh and so does not get the configured Python. Skip the PySpark test then.
        login = self._probe_spark_java_and_python(user, environment, "" if hidden else IMPORT_PYSPARK)
        found = rules.compare_login_shell_with_services(user.name, login, service, self.request.java_versions)
        self.found.problems += found.problems
        self.found.warnings += found.warnings

    def _load_spark_environment(self, user: Account, variables: Mapping[str, str], login: bool) -> dict[str, str] | None:
        output, error = self._run_as_user(user, ["bash", "-lc" if login else "-c", ENVIRONMENT], variables)
        if MARKER not in output:
            shell = "A login shell" if login else "A shell"
            self.found.problems.append(
                f"{shell} of {user.name} did not load Spark's environment: {error or 'the shell exited early'}. "
                f"Check {'the login profiles and ' if login else ''}spark_environment_lines."
            )
            return None
        return dict(entry.partition("=")[::2] for entry in output.partition(MARKER)[2].split("\0") if entry)

    def _probe_spark_java_and_python(self, user: Account, environment: Mapping[str, str], python_code: str) -> Session:
        """Return the Java, Python and Spark paths and versions that a user gets in this environment.

        This runs `java -version`, and runs ``python_code`` with the Python that a PySpark driver would use.
        """
        home = _realpath_if_absolute(environment.get("SPARK_HOME", ""))
        java = f"{environment['JAVA_HOME']}/bin/java" if environment.get("JAVA_HOME") else "java"
        java_output, java_error = self._run_as_user(user, ["bash", "-c", 'exec "$0" -version 2>&1', java], environment)
        python = self.defaults.get("spark.pyspark.python") or environment.get("PYSPARK_PYTHON") or "python3"
        search_path = ":".join(filter(None, (_spark_python_path(home), environment.get("PYTHONPATH"))))
        # Skip a Python that cannot be tested here: a relative path into an application's archive, or a path with a ${...} reference.
        if ("/" in python and not python.startswith("/")) or "${" in python:
            python_code = ""
        elif python_code == IMPORT_PYSPARK:
            # The import is the most expensive check, so it runs once for each interpreter.
            python_code = PYTHON_VERSION if (python, search_path) in self._imported else python_code
            self._imported.add((python, search_path))
        variables = {**environment, "PYTHONPATH": search_path, "PYTHONDONTWRITEBYTECODE": "1"}
        output, python_error = self._run_as_user(user, [python, "-c", python_code], variables) if python_code else ("", "")
        version, _, pyspark = output.partition(MARKER)[2].strip().partition("\n")
        return Session(
            submit=_realpath_if_absolute(environment.get("SPARK_HA_SUBMIT", "")),
            spark_home=home,
            conf_dir=_realpath_if_absolute(environment.get("SPARK_CONF_DIR") or f"{home}/conf"),
            java=_realpath_if_absolute(java),
            java_major=rules.parse_java_major_version(java_output),
            java_error=java_error and (self._masked_output_tail(java_output) or java_error),
            python=python,
            python_version=version,
            python_error=python_error,
            pyspark=pyspark.rpartition("\n")[2],
        )

    def _verify_warehouse_is_usable(self, spark: Account) -> bool:
        """Return whether the warehouse is shared and open to spark_user. Without a worker or a Connect server, a failure is a warning."""
        request = self.request
        has_service = bool(request.worker_unit or request.connect_unit)
        problem = self._describe_unshared_warehouse(spark) or self._describe_wrong_warehouse_owner(spark, must_write=has_service)
        if not problem:
            return True
        self.complete = False
        (self.found.problems if has_service else self.found.warnings).append(problem)
        return False

    def _describe_unshared_warehouse(self, spark: Account) -> str:
        """Return a message if the warehouse lacks another host's marker, or an empty string."""
        warehouse = self.request.warehouse
        peer = self.request.warehouse_peer
        if not peer:
            return ""
        marker = f"{warehouse}/.spark-ha-shared-{peer}"
        # Root cannot search for the marker, because NFS may map root to an unprivileged user.
        _, info = _stat_nearest_accessible_path(warehouse)
        owner = Account(str(info.st_uid), info.st_uid, info.st_gid, (), "/")
        if any(not self._run_as_user(user, ["test", "-e", marker], {})[1] for user in (spark, owner)):
            return ""
        return (
            f"{warehouse} (spark_warehouse_dir) is not shared with {peer}: {spark.name} cannot find {marker}. Tables that this "
            f"host writes would be incomplete. Mount the same directory on both hosts, allow {spark.name} to write to it, and run "
            "site.yml for both hosts."
        )

    def _describe_wrong_warehouse_owner(self, spark: Account, must_write: bool) -> str:
        """Return a message if the owner and the mode of the warehouse or of a parent exclude spark_user, or an empty string."""
        warehouse = self.request.warehouse
        script = 'cd "$1" || exit' + (WRITE if must_write else "")
        _, error = self._run_as_user(spark, ["bash", "-c", script, "bash", warehouse], {})
        if not error.endswith("Permission denied"):
            return ""
        closed_parents = [parent for parent in Path(warehouse).parents if self._run_as_user(spark, ["test", "-x", str(parent)], {})[1]]
        directory, info = _stat_nearest_accessible_path(closed_parents[-1] if closed_parents else warehouse)
        return (
            f"{warehouse} (spark_warehouse_dir) has the wrong ownership: {directory} has the uid {info.st_uid}, the gid {info.st_gid} and "
            f"the mode {stat.S_IMODE(info.st_mode):04o}, but {spark.name} has the uid {spark.uid} and the gid {spark.gid} on this host. "
            f"If {spark.name} has these ids on all hosts, correct the owner with chown. Otherwise, {REPAIR}"
        )

    def _check_group_can_enter_warehouse(self, spark: Account) -> None:
        """Warn if the file server ignores the membership of users in the warehouse's group, as NFS does with manage-gids."""
        warehouse = self.request.warehouse
        output, error = self._run_as_user(spark, ["stat", "-L", "-c", "%g", "--", warehouse], {})
        if error:
            return
        gid = int(output)
        denied = [name for name in _list_group_members(gid) if self._is_membership_ignored(name, gid, warehouse)]
        if not denied:
            return
        self.complete = False
        self.found.warnings.append(
            f"{', '.join(denied)} cannot enter {warehouse} (spark_warehouse_dir), because the file server ignores their membership in the "
            f"group with the gid {gid}. Their drivers cannot use tables in client mode. On the NFS server, add these accounts to that "
            "group, with the same ids. Alternatively, set manage-gids=n in the section [mountd] of its /etc/nfs.conf, and restart it."
        )

    def _is_membership_ignored(self, name: str, gid: int, directory: str) -> bool:
        """Return whether a user can enter a directory with a group as the primary group, but not as a supplementary group."""
        user = find_account(name)
        command = ["sh", "-c", 'cd "$1"', "sh", directory]
        if user is None or not self._run_as_user(user, command, {})[1]:
            return False
        return not self._run_as_user(replace(user, gid=gid), command, {})[1]

    def _check_user_can_create_tables(self, spark: Account) -> bool:
        """Return whether a separate user's jobs can create tables. A warehouse that is older than the users does not allow that."""
        request = self.request
        user = None if request.job_user in ("", spark.name) else find_account(request.job_user)
        if user is None or not (request.worker_unit or request.connect_unit):
            return True
        if error := self._run_as_user(user, ["bash", "-c", WRITE, "bash", request.warehouse], {})[1]:
            self.found.problems.append(
                f"{user.name} cannot create tables in {request.warehouse} (spark_warehouse_dir): {error.rpartition(': ')[2]}. Give each "
                "existing table to its user with chown -R, and make it private with chmod o-rwx. Then run: "
                f"chmod 3777 {shlex.quote(request.warehouse)}"
            )
        return not error

    def _check_directories_writable(self, user: Account, service: str, unit: str, directories: Sequence[str]) -> None:
        """Test that a service can write to each directory.

        The service's systemd sandbox has its own mounts. The test file is written through /proc/PID/root, which shows those mounts.
        """
        root = f"/proc/{unit_main_pid(unit)}/root"
        if self._run_as_user(user, ["test", "-d", f"{root}/"], {})[1]:
            self.found.warnings.append(
                f"The directories were checked outside the sandbox of {unit}, because its process is not accessible."
            )
            self.complete, root = False, ""
        for directory in directories:
            # Resolve the path first. Below /proc/PID/root, an absolute symlink would lead back to the host's root, outside the sandbox.
            if error := self._run_as_user(user, ["bash", "-c", WRITE, "bash", root + _realpath_if_absolute(directory)], {})[1]:
                self.found.problems.append(
                    f"The {service} cannot write to {directory}: {error.rpartition(': ')[2]}. Check the directory's permissions, mount "
                    f"and free space, and the sandbox settings in: systemctl cat {unit}"
                )

    def _run_as_user(self, user: Account, command: Sequence[str], variables: Mapping[str, str]) -> tuple[str, str]:
        """Run a command as a user, and return its output and its masked error. The error is empty if the command succeeded."""
        environment = {"PATH": PATH, "HOME": user.home, "USER": user.name, "LOGNAME": user.name, "SHELL": "/bin/bash", **variables}
        # Capture the output in files. A login profile may start a background process, which would keep a pipe open indefinitely.
        with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
            switch = user.uid != os.geteuid()
            try:
                process = subprocess.Popen(
                    command,
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=errors,
                    env=environment,
                    cwd="/",
                    start_new_session=True,
                    user=user.uid if switch else None,
                    group=user.gid if switch else None,
                    extra_groups=user.groups if switch else None,
                )
                code = process.wait(TIMEOUT_S)
            except OSError as error:
                return "", str(error.strerror)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                return "", f"no response within {TIMEOUT_S} s"
            output.seek(0)
            errors.seek(0)
            return os.fsdecode(output.read()), (
                self._masked_output_tail(errors.read().decode(errors="replace")) or f"exit code {code}"
            ) if code else ""

    def _masked_output_tail(self, text: str) -> str:
        return " ".join(build_log_excerpt(text.strip().splitlines()[-2:], read_configured_secrets([self.request.conf_dir]))).rstrip(".")


def unit_main_pid(unit: str) -> int:
    """Return the main process of a unit, or 0."""
    try:
        done = subprocess.run(["systemctl", "show", "--value", "-p", "MainPID", unit], capture_output=True, timeout=TIMEOUT_S, check=False)
        return int(done.stdout)
    except (OSError, ValueError, subprocess.SubprocessError):
        return 0


def _list_group_members(gid: int) -> list[str]:
    """Return the first users that have a group as a supplementary group."""
    try:
        return sorted(grp.getgrgid(gid).gr_mem)[:MAX_TESTED_MEMBERS]
    except KeyError:
        return []


def _stat_nearest_accessible_path(path: Path | str) -> tuple[Path, os.stat_result]:
    """Return a path, or else its nearest parent that exists and is accessible, with its status."""
    try:
        return Path(path), Path(path).stat()
    except OSError:
        return _stat_nearest_accessible_path(Path(path).parent)


def _find_private_parent_dir(paths: Sequence[str]) -> str:
    """Return a user's private directory, such as a home directory, that contains one of the paths."""

    def parent_directories() -> Iterator[Path]:
        for path in paths:
            if path.startswith("/"):
                yield from reversed(Path(path).resolve().parents)

    for parent in parent_directories():
        with contextlib.suppress(OSError):
            if (info := parent.stat()).st_uid != 0 and not info.st_mode & stat.S_IXOTH:
                return str(parent)
    return ""


def _spark_python_path(home: str) -> str:
    return ":".join([f"{home}/python", *map(str, Path(home, "python/lib").glob("py4j-*.zip"))])


def _realpath_if_absolute(path: str) -> str:
    return os.path.realpath(path) if path.startswith("/") else path
