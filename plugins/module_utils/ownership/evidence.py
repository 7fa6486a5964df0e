"""Recognize this project's files by their content and attributes.

Stored by 0.2.0 or earlier: files without an ownership record.

The header "Managed by Ansible" does not identify a file as this project's, because other roles write the same header.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping
from functools import cached_property
from typing import Any

from .claims import SPARK_UNITS, UNIT_DIRECTORY, ZOOKEEPER_UNIT
from .host import Host
from .record import HEADER, MARKER

#: Matches the version directories that the roles generate instead of unpacking an archive. They lack the marker file `MARKER`.
GENERATED = re.compile(r"scala-[\d.]+-spark-.+|scala-distribution|[a-z]+-\d+-package")


class Evidence:
    """The evidence on a host that this project installed a component.

    ``component`` is the result of `claims.build_spark_claims` or `claims.build_zookeeper_claims`.
    """

    def __init__(self, host: Host, component: Mapping[str, Any]) -> None:
        self.host, self.component = host, component
        self.account = host.find_user(component["user"])

    @property
    def managed_files_text(self) -> str:
        """The combined text of the files that this project certainly wrote. A directory named in this text was used by the project."""
        raise NotImplementedError

    def has_earlier_deployment_data(self) -> bool:
        """Return whether the account and its directories match what an interrupted deployment or destroy.yml leaves behind."""
        raise NotImplementedError

    def is_project_account(self) -> bool:
        """Return whether this project created the account."""
        raise NotImplementedError

    def is_project_file(self, path: str) -> bool:
        """Return whether this project wrote a configuration file, even if the file was edited afterwards."""
        return bool(re.search(rf"{re.escape(posixpath.dirname(path))}/?(?![\w./-])|{re.escape(path)}(?![\w./-])", self.managed_files_text))

    def is_project_unit(self, path: str) -> bool:
        """Return whether this project wrote a unit file. The project's units are recognizable by their /run/NAME/started-with file."""
        checksums = f"/run/{posixpath.basename(path).removesuffix('.service')}/started-with"
        text = self.host.read_file_text(path)
        return self.host.path_exists(path) and (checksums in text or HEADER in text.lower() or self.host.path_exists(checksums))

    def is_project_version_dir(self, path: str) -> bool:
        """Return whether this project installed a version directory."""
        real = self.host.real_path(path)
        return self.host.path_exists(f"{real}/{MARKER}") or bool(GENERATED.fullmatch(posixpath.basename(real)))

    def has_project_version_dirs(self, root: str) -> bool:
        """Return whether this project installed a version in a directory."""
        return any(map(self.is_project_version_dir, self.host.list_directory(root)))

    def is_project_symlink(self, path: str) -> bool:
        """Return whether this project created a link, even if the link was redirected afterwards."""
        if not self.host.symlink_target(path):
            return False
        if path == "/usr/local/bin/sparkd":
            return self.is_project_version_dir(posixpath.dirname(posixpath.dirname(self.host.real_path(path))))
        return self.is_project_version_dir(path) or (
            bool(self.managed_files_text) and self.has_project_version_dirs(posixpath.dirname(path))
        )

    def has_project_data(self, path: str, deployed: bool) -> bool:
        """Return whether a directory contains this project's data. That includes data that an administrator moved there."""
        if re.search(rf"{re.escape(path)}/?(?![\w./-])", self.managed_files_text):
            return True
        if self.account is None or not (deployed or self.managed_files_text or self.has_earlier_deployment_data()):
            return False
        inside = [entry for entry in self.host.list_directory(path) if not entry.endswith("/lost+found")]
        owned = [self.host.owner_and_mode(entry)[0] == self.account.pw_uid for entry in inside]
        return self.host.owner_and_mode(path)[0] == self.account.pw_uid or (bool(owned) and all(owned))

    def _read_project_unit_files(self, *units: str) -> list[str]:
        paths = [f"{UNIT_DIRECTORY}/{unit}" for unit in units]
        return [self.host.read_file_text(path) for path in paths if self.is_project_unit(path)]


class SparkEvidence(Evidence):
    """The evidence for Spark, Scala and sparkd."""

    @cached_property
    def managed_files_text(self) -> str:
        """The units, the login profile, spark-env.sh and the target of the link SPARK_HOME/conf."""
        home, conf = self.component["home"], self.component["conf"]
        texts = [*self._read_project_unit_files(*SPARK_UNITS), self.host.read_file_text("/etc/profile.d/spark-ha.sh")]
        texts += [self.host.symlink_target(f"{home}/conf")] if self.is_project_version_dir(home) else []
        environment = self.host.read_file_text(f"{conf}/spark-env.sh")
        texts += [conf, environment] if HEADER in environment.lower() else []
        return "\n".join(filter(None, texts))

    def is_project_account(self) -> bool:
        """Return whether this project created the account, judging by the comment "Apache Spark" and the password field "*"."""
        has_password = re.search(rf"(?m)^{re.escape(self.component['user'])}:\*:", self.host.read_file_text("/etc/shadow"))
        return self._has_spark_account_comment() and bool(has_password)

    def has_earlier_deployment_data(self) -> bool:
        """Return whether the account, sparkd's secrets or the private directories show an earlier deployment."""
        if self.is_project_account() or self.host.path_exists(f"{self.component['secrets']}/cluster.secret"):
            return True
        private = [claim["path"] for claim in self.component["claims"] if claim["kind"] == "recovery"]
        return self._has_spark_account_comment() and any(self.host.owner_and_mode(path)[1] == 0o750 for path in private)

    def _has_spark_account_comment(self) -> bool:
        return self.account is not None and self.account.pw_gecos == "Apache Spark"


class ZooKeeperEvidence(Evidence):
    """The evidence for ZooKeeper."""

    @cached_property
    def managed_files_text(self) -> str:
        """The unit, zoo.cfg and zkServer.sh."""
        home, path = self.component["home"], f"{self.component['conf']}/zoo.cfg"
        texts, config = self._read_project_unit_files(ZOOKEEPER_UNIT), self.host.read_file_text(path)
        script = self.host.read_file_text(f"{home}/bin/zkServer.sh") if self.is_project_version_dir(home) else ""
        # A host that was removed from the ensemble has no zoo.cfg, but still has this project's zkServer.sh. Use the script as evidence,
        # unless the host has a zookeeper.service that other software installed.
        texts += [script] if texts or not self.host.path_exists(f"{UNIT_DIRECTORY}/{ZOOKEEPER_UNIT}") else []
        generated = "\n4lw.commands.whitelist=cons,mntr,ruok,srvr\n" in config and self.has_project_version_dirs(self.component["root"])
        return "\n".join(filter(None, [*texts, *([path, config] if generated or (texts and path in texts[0]) else [])]))

    def is_project_unit(self, path: str) -> bool:
        """Return whether this project wrote the unit file.

        A unit file that was edited by hand also counts, if it refers to a ZooKeeper version directory that this project installed.
        """
        versions = [
            entry
            for entry in self.host.list_directory(self.component["root"])
            if self.is_project_version_dir(entry) and not self.host.symlink_target(entry)
        ]
        return super().is_project_unit(path) or any(f"{version}/" in self.host.read_file_text(path) for version in versions)

    def is_project_file(self, path: str) -> bool:
        """Return whether this project wrote a file.

        The login profile is recognized by its content or by the unit file, and other files by the content of zoo.cfg.
        """
        if path.startswith("/etc/profile.d/"):
            has_unit = self.is_project_unit(f"{UNIT_DIRECTORY}/{ZOOKEEPER_UNIT}")
            return has_unit or '*) PATH="$PATH:$ZOOKEEPER_HOME/bin"; export PATH ;;' in self.host.read_file_text(path)
        return super().is_project_file(f"{posixpath.dirname(path)}/zoo.cfg")

    def is_project_account(self) -> bool:
        """Return whether this project created the account. Its attributes must match, and files must show an earlier deployment."""
        return (
            self.account is not None
            and not self.account.pw_gecos
            and self._has_expected_home_and_shell()
            and bool(self.managed_files_text or self.has_earlier_deployment_data())
        )

    def has_earlier_deployment_data(self) -> bool:
        """Return whether data of an earlier deployment remains: zoo.cfg is gone, but the account, data directory and myid still match."""
        directory = self.component["user_home"]
        if self.account is None or not self._has_expected_home_and_shell() or self.host.path_exists(f"{self.component['conf']}/zoo.cfg"):
            return False
        ids = [*self.host.list_directory(directory, "myid"), *self.host.list_directory(directory, "retired-*/myid")]
        has_id = any(self.host.owner_and_mode(path) == (self.account.pw_uid, 0o640) and not self.host.symlink_target(path) for path in ids)
        return has_id and self.host.owner_and_mode(directory) == (self.account.pw_uid, 0o750)

    def _has_expected_home_and_shell(self) -> bool:
        return self.account is not None and (self.account.pw_dir, self.account.pw_shell) == (
            self.component["user_home"],
            "/usr/sbin/nologin",
        )
