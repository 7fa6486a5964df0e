"""Install packages, Python and Java with shell commands only, because the host may not have a Python that can run modules."""

import json
import re
import shlex
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleError
from ansible.utils.display import Display

from ..module_utils.install.downloads import artifacts
from ..module_utils.install.software import python_builds, python_relocation
from ..module_utils.topology.ssh_files import strip_connection_closed_notice
from .commands import make_commands_runnable
from .install.software import platforms, runtimes
from .install.software import survey as surveys
from .install.software.runtimes import Plan, Request
from .install.software.survey import Survey
from .probe_results import host_probe_result, preflight_verdict_result

#: The default maximum age of apt's package lists, in seconds.
CACHE_VALID_S = 86400
#: The fact in which Ansible stores the result of its interpreter discovery. ansible_python_interpreter takes precedence over it.
DISCOVERED = "discovered_interpreter_python"
#: For each variable that python_relocation sets, the data that it refers to and the package that contains the data.
_PYTHON_DATA = {"SSL_CERT_FILE": ("CA certificates", "ca-certificates"), "PYTHONTZPATH": ("time zones", "tzdata")}


class UnknownPackageError(ValueError):
    """None of the host's repositories has a package."""


class SshdError(ValueError):
    """sshd does not work after a package installation. No fallback may hide this error."""


def prepare_upload_directory(action: Any) -> str:
    """Return an action's temporary directory on the host, for a file that the login user uploads and root reads."""
    shell = action._connection._shell
    directory = shell.tmpdir or action._make_tmp_path()
    # By default, the directory is in the login user's home. Root cannot enter it if that home is on NFS with root_squash.
    if action._low_level_execute_command(shlex.join(["test", "-x", directory]), sudoable=True)["rc"]:
        action._remove_tmp_path(directory)
        shell.set_option("remote_tmp", "/var/tmp")  # noqa: S108 - Ansible creates a private directory there.
        directory = action._make_tmp_path()
    return str(directory)


class Provisioner:
    """Changes one host through an action's connection, and records the changes in the action's result.

    All methods raise ValueError with a message for the user.
    """

    def __init__(self, action: Any, task_vars: Mapping[str, Any], result: dict[str, Any], check_mode: bool, reuse: bool = True) -> None:
        """Create the provisioner.

        With ``reuse``, start from the host information that the preflight checks collected earlier in this playbook run.
        The host is inspected again before anything is installed.
        """
        self._action, self._task_vars, self._result, self._check_mode = action, task_vars, result, check_mode
        self._survey: Survey | None = host_probe_result(task_vars).get("survey") if reuse else None
        self._reused = self._survey is not None
        #: Options for inspecting the host: extra Python interpreters to test, paths whose SELinux label is checked, and the install root.
        self.pythons: list[str] = []
        self.labelled: list[str] = []
        self.root = surveys.ROOT

    @property
    def host_survey(self) -> Survey:
        """The result of inspecting the host with a shell script, including its Python and Java installations. It is cached."""
        if self._survey is None:
            _, output = self.run_shell_command(
                surveys.build_survey_script([self.configured_interpreter(), *self.pythons], self.labelled, self.root)
            )
            self._survey, self._reused = surveys.parse_survey(output), False
            if self._survey is None:
                raise ValueError(_redacted_output_tail(output) or "The host's shell returned no output.")
        return self._survey

    @property
    def _inventory_hostname(self) -> str:
        return str(self._task_vars.get("inventory_hostname"))

    def discard_preflight_host_survey(self) -> None:
        """Discard the host information that an earlier task collected, so that the host is inspected again."""
        if self._reused:
            self._survey = None

    def configured_interpreter(self) -> str:
        """Return the interpreter that the user has configured for Ansible, or an empty string if Ansible discovers one."""
        value = constants.config.get_config_value("INTERPRETER_PYTHON", variables=dict(self._task_vars))
        value = str(self._action._templar.template(value) or "").strip()
        return "" if value.startswith("auto") else value

    def run_shell_command(self, command: str) -> tuple[int, str]:
        """Run a shell command, and return its exit code and output."""
        result = self._action._low_level_execute_command(command, sudoable=True)
        return int(result["rc"]), f"{result['stdout']}\n{strip_connection_closed_notice(result['stderr'])}"

    def install_packages(self, names: Sequence[str], cache_valid_s: int = CACHE_VALID_S) -> None:
        """Install the packages in `names` that the host lacks.

        A package listed in `platforms.PROGRAMS` counts as installed if its program exists, whatever the package manager reports.
        """
        if surveys.packages_for_missing_programs(self.host_survey, names):
            self.discard_preflight_host_survey()
        manager = surveys.host_platform(self.host_survey).manager
        others = [name for name in names if name not in platforms.PROGRAMS]
        present = (
            platforms.parse_installed_packages(self.run_shell_command(platforms.package_status_command(manager, others))[1])
            if others and manager
            else set()
        )
        missing = [
            platforms.translate_debian_package_name(name, manager)
            for name in surveys.packages_for_missing_programs(self.host_survey, names)
        ]
        missing = list(dict.fromkeys([*missing, *(name for name in others if name not in present)]))
        if not missing:
            return
        if not manager:
            raise ValueError(f"The host lacks {', '.join(missing)} and has none of apt-get, dnf and zypper. Install them on the host.")
        if not self._check_mode:
            self._install_with_package_manager(manager, missing, cache_valid_s)
        self._record_change(f"{'would install' if self._check_mode else 'installed'} {', '.join(missing)}")

    def _install_with_package_manager(self, manager: str, names: Sequence[str], cache_valid_s: int) -> None:
        self._survey = None
        code, output = self._run_package_manager(manager, partial(platforms.install_command, manager, names, cache_valid_s))
        if not code:
            return
        listing = ", ".join(names)
        if platforms.SSHD_FAILED in output:
            repair = make_commands_runnable(f"ansible {self._inventory_hostname} -b -m raw -a \"dnf -y upgrade 'openssh*'\"")
            raise SshdError(
                f"The installation of {listing} has upgraded OpenSSL, and sshd -t now fails: "
                f"{_redacted_output_tail(output.partition(platforms.SSHD_FAILED)[2])}. New ssh logins may fail, "
                "but Ansible's connection stays open "
                f"for 5 minutes. Repair sshd now, for example with this command, and -K if sudo needs a password: {repair}"
            )
        if platforms.is_openssh_upgrade_blocked(output):
            raise ValueError(
                f"dnf cannot install {listing}, because that upgrades OpenSSL, and OpenSSH is excluded or locked. The old sshd could "
                "then reject every login. Nothing was installed. Remove the exclude or the version lock, and run the playbook again."
            )
        conflicts = platforms.parse_conflicting_packages(output)
        if conflicts:
            raise ValueError(
                f"{manager} cannot install {listing} without removing {', '.join(conflicts)}. Nothing was removed. "
                "Resolve the conflict manually, and run the playbook again."
            )
        error = UnknownPackageError if platforms.is_unknown_package_error(output) else ValueError
        raise error(f"{manager} could not install {listing}: {_redacted_output_tail(output)}. Check the host's repositories.")

    def _run_package_manager(self, manager: str, command_for_wait: Callable[[int], str]) -> tuple[int, str]:
        """Run the command that `command_for_wait` returns for a lock timeout. The first attempt does not wait, so a wait is announced."""
        code, output = self.run_shell_command(command_for_wait(0))
        if code and platforms.find_package_lock_holder(output):
            holder = platforms.find_package_lock_holder(output)
            Display().display(
                f"{self._inventory_hostname}: waiting up to {platforms.LOCK_WAIT_S} s for the lock of {manager}, held by {holder}"
            )
            code, output = self.run_shell_command(command_for_wait(platforms.LOCK_WAIT_S))
        if code and platforms.find_package_lock_holder(output):
            raise ValueError(
                f"{manager} could not get its lock within {platforms.LOCK_WAIT_S} s, "
                f"because {platforms.find_package_lock_holder(output)} holds it. "
                "Wait until that process has finished, and run the playbook again."
            )
        return code, output

    def upgrade_packages(self) -> None:
        """Upgrade all packages."""
        manager = surveys.host_platform(self.host_survey).manager
        if not manager:
            raise ValueError("The host has none of apt-get, dnf and zypper. Upgrade it manually, and set reboot_upgrade_packages: false.")
        if self._check_mode:
            self._record_change("would upgrade the packages")
            return
        _, before = self.run_shell_command(platforms.versions_checksum_command(manager))
        code, output = self._run_package_manager(manager, partial(platforms.upgrade_command, manager))
        if code:
            raise ValueError(f"{manager} could not upgrade the packages: {_redacted_output_tail(output)}. Check the host's repositories.")
        if self.run_shell_command(platforms.versions_checksum_command(manager))[1] != before:
            self._record_change("upgraded the packages")

    def plan_runtime(self, kind: str, wanted: Request) -> Plan:
        """Return the plan for finding or installing a runtime on the host. `kind` is "python" or "java"."""
        return runtimes.plan_runtime_installation(kind, self.host_survey, wanted, self.configured_interpreter())

    def find_or_install_runtime(self, kind: str, wanted: Request, cache_valid_s: int = CACHE_VALID_S) -> str:
        """Find or install "python" or "java", and return the interpreter or JAVA_HOME. Check mode returns the expected path."""
        preferred = runtimes.restrict_to_version(wanted, kind, self._preflight_runtime_version(kind))
        if not self.plan_runtime(kind, preferred).found:
            self.discard_preflight_host_survey()
        plan = self.plan_runtime(kind, preferred)
        if plan.found:
            return plan.found
        problem, fix = (runtimes.describe_missing_python if kind == "python" else runtimes.describe_missing_java)(self.host_survey, wanted)
        if not plan.expected_path:
            raise ValueError(f"{problem} Fix: {fix}")
        if self._check_mode:
            self._record_change(f"would install {plan.source_description}")
            return plan.expected_path
        if plan.packages:
            try:
                return self._install_runtime_package(kind, preferred, wanted, cache_valid_s)
            except SshdError:
                raise
            except ValueError as error:
                # A host would keep the pinned build, so a temporary error must not select it.
                has_fallback = isinstance(error, UnknownPackageError) if plan.pinned_version else bool(plan.archive)
                if not has_fallback:
                    purpose = "" if preferred == wanted else " Preflight selected this version to match the other hosts."
                    raise ValueError(f"{error}{purpose} Alternatively, {fix}") from None
                replacement = "the pinned build of Python" if plan.pinned_version else f"{kind}_archive"
                Display().warning(f"{self._inventory_hostname} uses {replacement} instead of a package. {error}")
        if plan.pinned_version:
            return self._install_pinned_python(wanted, plan, fix)
        return self._install_user_archive(kind, wanted, plan)

    def _preflight_runtime_version(self, kind: str) -> str:
        """Return the version that preflight has selected so that this host matches the other hosts, or an empty string."""
        verdict = preflight_verdict_result(self._task_vars)
        if not verdict:
            return ""
        return str(json.loads(verdict["runtime_versions"])[kind].get(self._task_vars["inventory_hostname"], ""))

    def _install_runtime_package(self, kind: str, preferred: Request, wanted: Request, cache_valid_s: int) -> str:
        """Install the first package that exists, and return the runtime's path.

        An older point release of a distribution may lack the preferred package. Any other error may be temporary, and must not
        select another version, because the host would keep that version.
        """
        failures = []
        for package in dict.fromkeys([*self.plan_runtime(kind, preferred).packages, *self.plan_runtime(kind, wanted).packages]):
            try:
                self.install_packages([package.name], cache_valid_s)
            except UnknownPackageError as error:
                failures.append(str(error))
            else:
                failures.append(f"The package {package.name} is installed, but {package.path} is not usable.")
            path = self.plan_runtime(kind, preferred).found or self.plan_runtime(kind, wanted).found
            if path:
                return path
        raise UnknownPackageError(" ".join(failures))

    def update_runtime_symlink(self, kind: str, target: str) -> None:
        """Point the symlink `python3` or `java` in `self.root` to `target`. `kind` is "python" or "java"."""
        if self.host_survey[f"{kind}_link"] != target:
            self.discard_preflight_host_survey()
        link, before = f"{self.root}/{'python3' if kind == 'python' else kind}", self.host_survey[f"{kind}_link"]
        if before == target:
            return
        if not self._check_mode:
            code, output = self.run_shell_command(runtimes.replace_symlink_command(target, link))
            if code:
                raise ValueError(f"Could not create the link {link}: {_redacted_output_tail(output)}. Make {self.root} writable for root.")
        self._result["changed"] = True
        if self._action._task.diff:
            states = {"before": f"{before}\n" if before else "", "after": f"{target}\n"}
            self._result.setdefault("diff", []).append({"before_header": link, "after_header": link, **states})

    def repair_python_ca_and_tz_paths(self, python: str, *, install_missing: bool = False) -> None:
        """Give an unpacked Python the host's CA certificates and time zones if it finds none. Warn if the host has none either."""
        script = Path(python_relocation.__file__).read_text(encoding="utf-8")
        code, output = self.run_shell_command(
            shlex.join([python, "-I", "-S", "-B", "-c", script, *(["--check"] if self._check_mode else [])])
        )
        subject = f"{python} on {self._inventory_hostname}"
        if code:
            Display().warning(f"The CA certificates and time zones of {subject} could not be checked: {_redacted_output_tail(output)}.")
        if f"{python_relocation.MARK}changed" in output:
            self._record_change(f"{'would set' if self._check_mode else 'set'} the paths of CA certificates and time zones for {python}")
        missing = [data for variable, data in _PYTHON_DATA.items() if python_relocation.MARK + variable in output]
        if missing and install_missing:
            try:
                self.install_packages([package for _, package in missing])
            except ValueError as error:
                Display().warning(str(error))
            self.repair_python_ca_and_tz_paths(python)
            return
        for data, package in missing:
            Display().warning(f"{subject} has no {data}. Install the package {package} on the host, and run site.yml again.")

    def fetch_archive(self, sources: Sequence[str], checksum: str, cache: Path, bundle: str) -> tuple[Path, str]:
        """Return a verified archive on the controller, and its SHA-256. `sources` has alternative URLs, or one path."""
        try:
            if "://" in sources[0]:
                _, path, sha256 = artifacts.fetch_into_cache(cache.expanduser(), sources, checksum, bundle=bundle)
                return path, sha256
            path, expected = Path(sources[0]).expanduser(), artifacts.parse_checksum(checksum)
            if not path.is_absolute() and not path.exists():
                path = Path(self._action._find_needle("files", sources[0]))
            artifacts.verify_file(path, expected, str(path))
            return path, expected.digest if expected.algorithm == "sha256" else artifacts.file_digest(path)
        except (artifacts.ArtifactError, AnsibleError, OSError) as error:
            raise ValueError(_redacted_output_tail(str(error))) from None

    def unpack_archive(self, source: Path, sha256: str, dest: str, program: str) -> str:
        """Upload an archive, and unpack the directory that contains bin/`program` as `dest`. Return the cause of a failure, or ""."""
        self.install_packages(["tar", "gzip"])
        directory = prepare_upload_directory(self._action)
        copy = self._action._connection._shell.join_path(directory, f"{program}-archive")
        try:
            self._action._transfer_file(str(source), copy)
            code, output = self.run_shell_command(runtimes.unpack_command(copy, sha256, dest, program))
        finally:
            self._action._remove_tmp_path(directory)
        return (_redacted_output_tail(output) or f"exit code {code}") if code else ""

    def compile_standard_library(self, directory: str, version: str, *, force: bool = False) -> None:
        """Compile an unpacked Python's standard library, because an archive may contain no bytecode, and jobs cannot write any.

        `force` replaces existing bytecode, which a power cut during an earlier run may have truncated. Errors are ignored.
        """
        command = [f"{directory}/bin/python3", "-I", "-m", "compileall", "-qq", "-x", "/tests?/|/site-packages/"]
        command.append(f"{directory}/lib/python{version}")
        if force:
            command.append("-f")
        self.run_shell_command(shlex.join(["sh", "-c", 'umask 022; exec "$@"', "sh", *command]))

    def _install_pinned_python(self, wanted: Request, plan: Plan, alternative: str) -> str:
        """Download and unpack the pinned build of Python, and return the interpreter's path."""
        version = plan.pinned_version
        machine = self.host_survey["machine"]
        Display().warning(
            f"Hosts without a suitable Python or package get python-build-standalone {python_builds.FULL_VERSIONS[version]}, which the "
            "controller downloads. It gets no security updates from the distribution. python_archive selects another source."
        )
        try:
            urls = python_builds.archive_urls(version, machine)
            source, sha256 = self.fetch_archive(urls, python_builds.archive_checksum(version, machine), Path(wanted["cache_dir"]), "")
        except ValueError as error:
            # The general advice to write a bundle does not apply, because a bundle has only the archives that the inventory names.
            cause = str(error).removesuffix(_redacted_output_tail(artifacts.OFFLINE_HINT)).rstrip(". ")
        else:
            cause = self._unpack_runtime("python", wanted, plan, source, sha256)
        if cause:
            raise ValueError(f"The pinned build of Python {version} cannot be used: {cause}. Instead, {alternative}")
        self.compile_standard_library(plan.directory, version)
        self.run_shell_command(runtimes.flush_to_disk_command(plan.directory))
        self._record_change(f"installed the pinned build of Python {python_builds.FULL_VERSIONS[version]} into {plan.directory}")
        return plan.archive

    def _install_user_archive(self, kind: str, wanted: Request, plan: Plan) -> str:
        """Unpack the user's archive, and return the runtime's path."""
        source, sha256 = self._fetch_user_archive(kind, wanted)
        cause = self._unpack_runtime(kind, wanted, plan, source, sha256)
        if cause:
            raise ValueError(
                f"{kind}_archive ({source.name}) cannot be used: {cause}. "
                f"Set it to a tar archive of {kind.capitalize()} {runtimes.format_alternatives(wanted[kind])} for Linux on "
                f"{self.host_survey['machine']}."
            )
        self._record_change(f"unpacked {source.name} into {plan.directory}")
        return plan.archive

    def _unpack_runtime(self, kind: str, wanted: Request, plan: Plan, source: Path, sha256: str) -> str:
        """Unpack an archive and validate its runtime. Return the cause of a failure, or "". An unusable runtime is removed."""
        cause = self.unpack_archive(source, sha256, plan.directory, "python3" if kind == "python" else kind)
        self._survey = None
        if cause:
            return cause
        # With the link on the archive, the plan ignores the host's other installations.
        linked = {**self.host_survey, f"{kind}_link": plan.archive}
        if runtimes.plan_runtime_installation(kind, linked, wanted).found == plan.archive:
            return ""
        version, defect = self.host_survey["pythons"].get(plan.archive) or (self.host_survey["javas"].get(plan.archive), "")
        self.run_shell_command(shlex.join(["rm", "-rf", plan.directory]))
        return f"it contains version {version} {defect}".strip() if version else "its program does not run on this host"

    def _fetch_user_archive(self, kind: str, wanted: Request) -> tuple[Path, str]:
        """Return the verified archive on the controller, and its SHA-256."""
        source, checksum = str(self._action._templar.template(self._task_vars[f"{kind}_archive"])), wanted[f"{kind}_checksum"]
        try:
            return self.fetch_archive([source], checksum, Path(wanted["cache_dir"]), wanted["bundle"])
        except ValueError as error:
            raise ValueError(f"{kind}_archive cannot be used: {error}. Check {kind}_archive and {kind}_archive_checksum.") from None

    def _record_change(self, message: str) -> None:
        self._result.update(changed=True, msg="; ".join(filter(None, [self._result.get("msg"), message])))


def _redacted_output_tail(output: str) -> str:
    """Return the end of a command's output as one line, without the passwords of URLs."""
    return re.sub(r"://[^/\s]*@", "://***@", " ".join(output.split()))[-500:].rstrip(".")
