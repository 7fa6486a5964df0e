"""Compare the locations that this project uses with what exists on a host. Changes nothing.

A location belongs to this project if the ownership record lists it, if its files show that an earlier release created it, or if it is
unused. Any other existing location is reported as a conflict.
"""

from __future__ import annotations

import copy
import posixpath
import pwd
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from .. import untrusted_files
from ..system_directories import SHARED, is_system_directory
from . import profiles, record
from .claims import SPARK_UNITS, UNIT_DIRECTORY, ZOOKEEPER_UNIT, Claim
from .evidence import Evidence, SparkEvidence, ZooKeeperEvidence
from .host import Host

#: The unit search path of systemd.unit(5), without the directory of the SysV generator.
SEARCH_PATH = (
    *(f"/{top}/systemd/system{suffix}" for top in ("etc", "run") for suffix in (".control", "", ".attached")),
    *(f"/run/systemd/{name}" for name in ("transient", "generator.early", "generator")),
    *(f"{top}/lib/systemd/system" for top in ("/usr/local", "/usr", "")),
)
SYSV_DIRECTORIES = ("/etc/init.d", "/etc/rc.d/init.d")
DEFAULT_PATH = ("/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin")
#: A directory that contains one of these programs is an installation, and not a directory of versions.
PROGRAMS = ("bin/spark-submit", "bin/spark-class", "bin/zkServer.sh", "bin/scala", "bin/sparkd")
UNITS = (*SPARK_UNITS, ZOOKEEPER_UNIT)


@dataclass
class Conflict:
    """A file, unit or account of other software that a deployment would replace, or that would override this project's files.

    ``paths`` are the files that takeover_replace backs up and replaces. If ``obstacle`` is set, it says why they cannot be replaced.
    A conflict with ``warning`` set does not stop the run.
    """

    component: str
    kind: str
    path: str
    variable: str = ""
    paths: list[str] = field(default_factory=list)
    detail: str = ""
    obstacle: str = ""
    warning: bool = False


class Survey:
    """Determines which of the requested paths and accounts belong to this project.

    The request maps "spark" and "zookeeper" to the results of `claims.build_spark_claims` and `claims.build_zookeeper_claims`.

    There are three ownership records. ``stored`` is the record on the host. ``proven`` also has the locations whose files show that this
    project created them. ``claimed`` is the record that a deployment would store, with all locations of the request.
    """

    def __init__(self, host: Host, request: Mapping[str, Any]) -> None:
        self.host = host
        self.stored = record.load(host.path_under_root(record.FILE))
        self.proven, self.claimed = copy.deepcopy(self.stored), copy.deepcopy(self.stored)
        self.conflicts: list[Conflict] = []
        self.rewritten: dict[str, str] = {}
        kinds = {"spark": SparkEvidence, "zookeeper": ZooKeeperEvidence}
        self.evidence: dict[str, Evidence] = {name: kind(host, request[name]) for name, kind in kinds.items() if name in request}
        self.claims = [(name, claim) for name in self.evidence for claim in request[name]["claims"]]
        self._nested = [path for name in self.evidence for path in request[name]["nested"]]
        self._deployed = {name: self._has_ownership_record(name) for name in self.evidence}
        # Drop all units from the record. The loop below adds back those that the host still runs, which frees the other unit names.
        self.claimed.owned -= {f"{UNIT_DIRECTORY}/{unit}" for unit in UNITS}
        for name, claim in self.claims:
            self._inspect_claimed_path(name, claim)
        for name in self.evidence:
            self._inspect_account(name)
        self._inspect_login_profiles()
        self._mark_unresolvable_conflicts()

    def owns_unit(self, unit: str) -> bool:
        """Return whether a unit file exists and belongs to this project."""
        path = f"{UNIT_DIRECTORY}/{unit}"
        evidence = self.evidence.get("zookeeper" if unit == ZOOKEEPER_UNIT else "spark") or next(iter(self.evidence.values()))
        # This project writes units only as regular files. A symlink at this path is an alias or a mask that the project did not create.
        return evidence.is_project_unit(path) or (
            path in self.stored.owned and self.host.path_exists(path) and not self.host.symlink_target(path)
        )

    def project_accounts(self) -> list[str]:
        """Return the existing accounts that this project created, as user:NAME and group:NAME."""
        return sorted(name for name in self.proven.owned if name.startswith(("user:", "group:")))

    def foreign_paths(self) -> list[str]:
        """Return the paths that destroy.yml must keep. A path that ends in / is a directory without its contents."""
        kept = set(self.proven.preserved)
        for name, claim in self.claims:
            path = claim["path"]
            if claim["kind"] == "configuration":
                ours = {str(folder) for owned in self.proven.owned for folder in (owned, *Path(owned).parents)}
                # The record lists the directory of the users' private files instead of each file.
                ours |= set(self.host.list_directory(f"{path}/users", "**/*") if f"{path}/users" in self.proven.owned else ())
                kept |= set(self.host.list_directory(path, "**/*")) - ours
                kept |= {f"{path}/"} - self.proven.owned if not self._was_deployed_before(name) else set()
            elif claim["kind"] == "unit":
                unit = posixpath.basename(path)
                is_foreign = not self.owns_unit(unit) and self._find_unit_files(unit)
                kept |= {path, f"/run/{unit.removesuffix('.service')}"} if is_foreign else set()
            elif claim["kind"] != "version" and path not in self.proven.owned and self.host.path_exists(path):
                kept.add(f"{path}/" if claim["kind"] == "installation" and not self._is_installation_directory(path) else path)
        return sorted(kept)

    def _has_ownership_record(self, name: str) -> bool:
        return any(claim["path"] in self.stored.owned for component, claim in self.claims if component == name)

    def _was_deployed_before(self, name: str) -> bool:
        """Return whether this project has deployed a component on the host before."""
        return self._deployed[name] or bool(self.evidence[name].managed_files_text) or self.evidence[name].has_earlier_deployment_data()

    def _inspect_claimed_path(self, name: str, claim: Claim) -> None:
        kind, path = claim["kind"], claim["path"]
        if kind == "version":
            versions = self.host.list_directory(posixpath.dirname(path), posixpath.basename(path))
            for found in (entry for entry in versions if not self.evidence[name].is_project_version_dir(entry)):
                is_ours = self.host.path_exists(f"{found}/sbin/spark-service.sh")
                self.conflicts += [] if is_ours else [Conflict(name, "installation", found, claim["variable"], [found])]
            return
        # The module host_files records each configuration file that it writes or removes. Claiming a missing file here would undo the
        # record of its removal, and every run would then report a change.
        if kind in ("file", "extra file") and self.stored.is_in_tracked_directory(Path(path)) and not self.host.path_exists(path):
            return
        self.claimed.owned.add(path)
        if kind == "unit":
            self._inspect_unit(name, path)
        elif kind == "configuration":
            self._inspect_config_directory(name, path)
        elif path in self.stored.owned or not self.host.path_exists(path):
            return
        elif self._has_ownership_evidence(name, claim):
            self.proven.owned.add(path)
        elif kind in ("data", "recovery"):
            self._inspect_data_directory(name, claim)
        elif kind == "installation":
            self._inspect_install_root(name, claim)
        else:
            self.conflicts.append(Conflict(name, "installation" if kind == "link" else "file", path, claim["variable"], [path]))

    def _has_ownership_evidence(self, name: str, claim: Claim) -> bool:
        evidence, kind, path = self.evidence[name], claim["kind"], claim["path"]
        if kind in ("data", "recovery"):
            has_foreign_unit = any(item.component == name and item.kind == "unit" for item in self.conflicts)
            # A unit that other software installed under the same name suggests that the data is also that software's. In that case, an
            # account and directories that look like this project's are not enough. Require an ownership record or a generated file too.
            return (not has_foreign_unit or self._deployed[name] or bool(evidence.managed_files_text)) and evidence.has_project_data(
                path, self._deployed[name]
            )
        tests = {"installation": evidence.has_project_version_dirs, "link": evidence.is_project_symlink, "file": evidence.is_project_file}
        return kind in tests and tests[kind](path)

    def _inspect_config_directory(self, name: str, path: str) -> None:
        is_new = path not in self.stored.owned and self.host.path_exists(path)
        self.claimed.tracked.add(path)
        if is_new and not self.evidence[name].is_project_file(f"{path}/spark-env.sh"):
            self.claimed.preserved.add(f"{path}/")

    def _find_unit_files(self, unit: str) -> list[str]:
        """Return the unit files, aliases and SysV scripts that define a unit."""
        scripts = [f"{folder}/{unit.removesuffix('.service')}{suffix}" for folder in SYSV_DIRECTORIES for suffix in ("", ".sh")]
        return self._deduplicate_paths(
            [path for path in (*(f"{folder}/{unit}" for folder in SEARCH_PATH), *scripts) if self.host.path_exists(path)]
        )

    def _deduplicate_paths(self, paths: list[str]) -> list[str]:
        """Drop the paths that differ from an earlier path only by a linked directory, such as /lib."""
        found: dict[tuple[str, str], str] = {}
        for path in paths:
            found.setdefault((self.host.real_path(posixpath.dirname(path)), posixpath.basename(path)), path)
        return list(found.values())

    def _inspect_unit(self, name: str, path: str) -> None:
        unit = posixpath.basename(path)
        folders = [f"{unit}.d", *(["spark-.service.d"] if unit.startswith("spark-") else [])]
        drop_ins = self._deduplicate_paths(
            [file for top in SEARCH_PATH for end in folders for file in self.host.list_directory(f"{top}/{end}", "*.conf")]
        )
        # This project may have replaced a service from an OS package earlier. The package's unit file then still exists, but it is not
        # a conflict, because this project's unit file overrides it.
        is_ours = self.owns_unit(unit) or (path in self.stored.owned and not self.host.path_exists(path))
        files = [] if is_ours else self._find_unit_files(unit)
        self.proven.owned |= {path} if is_ours else set()
        if files:
            named = [f"{file} (a link to {target})" if (target := self.host.symlink_target(file)) else file for file in (*files, *drop_ins)]
            self.conflicts.append(Conflict(name, "unit", unit, paths=[*files, *drop_ins], detail=", ".join(named)))
            return
        # Administrators may tune this project's units with drop-ins, which destroy.yml keeps.
        known = is_ours or self._was_deployed_before(name)
        for file in drop_ins:
            if not known or re.search(r"(?m)^\s*(ExecStart|User)\s*=", self.host.read_file_text(file)):
                self.conflicts.append(Conflict(name, "drop-in", file, paths=[file], detail=unit, warning=known))

    def _is_installation_directory(self, path: str) -> bool:
        return any(self.host.path_exists(f"{path}/{program}") for program in PROGRAMS) and not is_system_directory(Path(path))

    def _inspect_install_root(self, name: str, claim: Claim) -> None:
        path = claim["path"]
        self.claimed.preserved.add(f"{path}/")
        if self._is_installation_directory(path):
            paths = [path] if self.host.symlink_target(path) else self._list_directory_contents(path)
            self.conflicts.append(Conflict(name, "installation", path, claim["variable"], paths))

    def _list_directory_contents(self, path: str) -> list[str]:
        return [entry for entry in self.host.list_directory(path) if posixpath.basename(entry) not in ("lost+found", ".spark-ha-backup")]

    def _inspect_data_directory(self, name: str, claim: Claim) -> None:
        path = claim["path"]
        self.claimed.preserved.add(f"{path}/")
        if is_system_directory(Path(path)):
            return  # The roles never change or remove a directory such as /tmp.
        claimed = [Path(other["path"]) for _, other in self.claims if other["path"] != path]
        contents = [entry for entry in self._list_directory_contents(path) if not any(other.is_relative_to(entry) for other in claimed)]
        if claim["kind"] == "recovery" and self._is_initialized_recovery_dir(path):
            return
        is_shared = claim["kind"] == "recovery" and (
            self.evidence[name].component["shared_recovery"] or self.host.is_on_network_file_system(path)
        )
        data = [] if is_shared else [entry for entry in contents if self._counts_as_foreign_data(entry)]
        self.claimed.preserved |= set(contents) - set(data)
        if data:
            names = ", ".join(posixpath.basename(entry) for entry in data[:4]) + (", ..." if data[4:] else "")
            self.conflicts.append(Conflict(name, "data", path, claim["variable"], data, names))

    def _counts_as_foreign_data(self, entry: str) -> bool:
        """Return whether a directory entry counts as data. Hidden files do not count, because the directory may be a user's home."""
        is_empty = self.host.is_directory(entry) and not self.host.list_directory(entry)
        is_nested = any(Path(other).is_relative_to(entry) for other in self._nested)
        return not (posixpath.basename(entry).startswith(".") or is_empty or is_nested)

    def _is_initialized_recovery_dir(self, path: str) -> bool:
        """Return whether another host of the cluster has initialized the recovery directory."""
        return self.host.path_exists(f"{path}/.spark-ha-recovery") or all(
            self.host.path_exists(f"{path}/{end}") for end in ("cluster", "epoch")
        )

    def _inspect_account(self, name: str) -> None:
        evidence = self.evidence[name]
        account, component = evidence.account, evidence.component
        user, group = f"user:{component['user']}", f"group:{component['group']}"
        for other in component.get("other_accounts", ()):
            kind, _, account_name = other.partition(":")
            if not (self.host.find_user(account_name) if kind == "user" else self.host.has_group(account_name)):
                self.claimed.owned.add(other)
        if not self.host.has_group(component["group"]):
            self.claimed.owned.add(group)
        if account is None:
            self.claimed.owned.add(user)
            is_unknown = user not in self.stored.owned and name == "spark" and component["user_home"] not in self.claimed.owned
            self.claimed.preserved |= {component["user_home"]} if is_unknown and self.host.list_directory(component["user_home"]) else set()
            if name == "spark" and component["user_home"] and self.host.is_unwritable_by_root(component["user_home"]):
                self.conflicts.append(Conflict(name, "new home", component["user_home"], "spark_user_home", detail=component["user"]))
        elif user in self.stored.owned or (not self._deployed[name] and evidence.is_project_account()):
            self.claimed.owned.add(user)
            self.proven.owned.add(user)
        elif name == "spark" and not evidence.managed_files_text:
            self.conflicts += self._account_conflicts(component, account.pw_dir, account.pw_shell)

    def _account_conflicts(self, component: Mapping[str, Any], home: str, shell: str) -> Iterator[Conflict]:
        """Yield the reasons why an existing account cannot be the Spark user without a change."""
        if posixpath.basename(shell) in ("nologin", "false"):
            yield Conflict("spark", "shell", component["user"], "spark_user", detail=shell)
        with untrusted_files.switch_effective_user(self.evidence["spark"].account):
            exists, real = self.host.is_directory(home), self.host.real_path(home)
        if not exists or real in {self.host.real_path(component[key]) for key in ("root", "home", "conf")}:
            yield Conflict("spark", "home", component["user"], "spark_user", detail=home)

    def _inspect_login_profiles(self) -> None:
        wanted = {key: (name, value) for name, found in self.evidence.items() for key, value in found.component["environment"].items()}

        def is_conflicting_setting(variable: str, value: str) -> bool:
            if variable == "PATH":
                return "spark" in self.evidence and value not in DEFAULT_PATH and self._is_foreign_spark_directory(value)
            if variable not in wanted or not value or re.match(rf"\$\{{?{variable}\b", value):
                return False
            accepted = [wanted[variable][1], *([f"{wanted['SPARK_HOME'][1]}/conf"] if variable == "SPARK_CONF_DIR" else [])]
            return not value.startswith("$SPARK_HOME/") and self.host.real_path(value) not in map(self.host.real_path, accepted)

        for path, home in self._foreign_login_profiles():
            with untrusted_files.switch_effective_user(self.login_profile_owner(path)):
                # Symlinks in the user's home are skipped, because takeover_replace must not rewrite their targets.
                if home != "$HOME" and self.host.symlink_target(path):
                    continue
                text = untrusted_files.read_text_or_empty(self.host.path_under_root(path), "surrogateescape")
            found = profiles.disable_conflicting_settings(text, home, is_conflicting_setting)
            if found.settings:
                name = "zookeeper" if all(setting.startswith("ZOOKEEPER") for setting in found.settings) else "spark"
                self.rewritten[path] = found.text
                detail = ", ".join(found.settings)
                self.conflicts.append(
                    Conflict(name, "profile", path, paths=[path], detail=detail, warning=bool(self.evidence[name].managed_files_text))
                )
        for folder in DEFAULT_PATH if "spark" in self.evidence else ():
            paths = self._deduplicate_paths([f"{folder}/{name}" for name in ("spark-submit", "spark-shell", "spark-sql", "pyspark")])
            if paths := [path for path in paths if self._is_foreign_spark_command(path)]:
                self.conflicts.append(
                    Conflict("spark", "command", paths[0], paths=paths, warning=bool(self.evidence["spark"].managed_files_text))
                )

    def _foreign_login_profiles(self) -> list[tuple[str, str]]:
        """Return (path, value of $HOME) for each login profile that this project did not write."""
        paths = [*profiles.SYSTEM_FILES, *self.host.list_directory("/etc/profile.d", "*.sh"), "/etc/profile.d/sh.local"]
        found = [(path, "$HOME") for path in paths if path not in self.claimed.owned and path != "/etc/profile.d/spark-ha.sh"]
        account = self.evidence["spark"].account if "spark" in self.evidence else None
        own = [(f"{account.pw_dir}/{name}", account.pw_dir) for name in profiles.USER_FILES] if account else []
        return found + own

    def login_profile_owner(self, path: str) -> pwd.struct_passwd | None:
        """Return the Spark user's account if a login profile belongs to that user, and None if root must access the profile."""
        account = self.evidence["spark"].account if "spark" in self.evidence else None
        with untrusted_files.switch_effective_user(account):
            return account if account and self.host.owner_and_mode(path)[0] == account.pw_uid and path.startswith(account.pw_dir) else None

    def _is_foreign_spark_command(self, path: str) -> bool:
        """Return whether a command starts a different Spark installation.

        A script that reads SPARK_HOME from the environment starts this project's Spark. Spark's own scripts and pip's copies do that.
        """
        text, evidence = self.host.read_file_text(path), self.evidence["spark"]
        follows_variable = "SPARK_HOME" in text and not re.search(r"\bSPARK_HOME=[\"']?/", text)
        return bool(text) and not follows_variable and evidence.component["home"] not in text

    def _is_foreign_spark_directory(self, folder: str) -> bool:
        """Return whether a directory on PATH belongs to another Spark installation."""
        parent = posixpath.dirname(folder.rstrip("/"))
        if (
            not folder.startswith("/")
            or parent == self.evidence["spark"].component["home"]
            or self.evidence["spark"].is_project_version_dir(parent)
        ):
            return False
        return self.host.path_exists(f"{parent}/sbin/start-master.sh") or self._is_foreign_spark_command(f"{folder}/spark-submit")

    def _mark_unresolvable_conflicts(self) -> None:
        """Mark the conflicts that cannot be resolved even if the user allows replacement with takeover_replace."""
        directories = [item for item in self.conflicts if item.kind in ("data", "installation")]
        stopped = [posixpath.basename(self.host.real_path(path)) for item in self.conflicts if item.kind == "unit" for path in item.paths]
        stopped += [item.path for item in self.conflicts if item.kind == "unit"]
        users = self.host.find_processes_using_paths([item.path for item in directories], stopped)
        for item in directories:
            if Path(item.path) in SHARED or posixpath.dirname(item.path) in ("/home", "/mnt", "/media"):
                item.obstacle = "Other software may also use this directory."
            elif item.path in users:
                item.obstacle = f"The process {users[item.path]} uses this directory."
