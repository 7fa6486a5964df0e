"""Compute the layout of SCALA_HOME for each value of scala_source."""

import hashlib
import posixpath
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class Scala:
    """The Scala installation that a host's variables describe."""

    variables: Mapping[str, Any]

    @property
    def installation_source(self) -> str:
        """The value of scala_source."""
        return str(self.variables["scala_source"])

    @property
    def bundled_version(self) -> str:
        """The Scala version in Spark's jars."""
        return str(self.variables["spark_artifact"]["scala_version"])

    @property
    def archive_version(self) -> str:
        """The version of the release archive."""
        return str(self.variables["scala_version"] or self.bundled_version)

    @property
    def installation_root(self) -> str:
        """The parent directory of all installations."""
        return posixpath.dirname(str(self.variables["scala_home"]))

    @property
    def installation_directory(self) -> str:
        """The directory that contains bin/ and lib/."""
        if self.installation_source == "spark":
            return f"{self.installation_root}/scala-{self.bundled_version}-spark-{self.variables['spark_version']}"
        return f"{self.installation_root}/scala-{self.archive_version if self.installation_source == 'archive' else 'distribution'}"

    @property
    def verification_marker_path(self) -> str:
        """The marker file that records a successful test of this installation with this JRE and user."""
        tested = f"{self.installation_directory} {self.variables['cluster_java_home']} {self.variables['spark_user']}"
        return f"{self.installation_root}/.verified-{hashlib.sha256(tested.encode()).hexdigest()[:12]}"

    def archive_urls(self) -> list[str]:
        """Return the URLs of the release archive. Raises ValueError if the archive cannot be used."""
        minor = self.variables["cluster_scala_line"]
        if not self.archive_version.startswith(f"{minor}."):
            raise ValueError(
                f"scala_version is {self.archive_version}, but Spark {self.variables['spark_version']} is built for Scala {minor}. "
                f"Leave scala_version empty to use {self.bundled_version}, or set it to a {minor} release."
            )
        if not self.variables["scala_checksum"]:
            raise ValueError(
                "scala_source is archive and scala_checksum is empty. "
                f"Set scala_checksum to sha256:<digest> of scala-{self.archive_version}.tgz, "
                "or set scala_source to spark, which needs no download."
            )
        if not self.variables["scala_urls"]:
            raise ValueError("scala_source is archive and scala_urls is empty. Add the URL of the release archive to scala_urls.")
        return [url.replace("VERSION", self.archive_version) for url in self.variables["scala_urls"]]

    def host_file_entries(self, render: Callable[..., str]) -> list[dict[str, Any]]:
        """Return the entries for the host_files module."""
        directory = self.installation_directory
        files: list[dict[str, Any]] = []
        if self.installation_source == "spark":
            jars = f"{self.variables['spark_install_root']}/spark-{self.variables['spark_version']}/jars"
            files += [
                {"path": path, "state": "directory"} for path in (self.installation_root, directory, f"{directory}/bin", f"{directory}/lib")
            ]
            files += [
                {"path": f"{directory}/lib/{jar}.jar", "state": "link", "target": f"{jars}/{jar}-{self.bundled_version}.jar"}
                for jar in ("scala-library", "scala-reflect", "scala-compiler")
            ]
            files += [
                {"path": f"{directory}/bin/{name}", "mode": "0755", "content": render("scala/scala.sh.j2", name=name, main=main, jars=jars)}
                for name, main in (("scala", "MainGenericRunner"), ("scalac", "Main"))
            ]
        elif self.installation_source == "distribution":
            # Debian's package installs its commands in /usr/bin and has no SCALA_HOME.
            links = {"bin/scala": "/usr/bin/scala", "bin/scalac": "/usr/bin/scalac", "lib": "/usr/share/scala/lib"}
            files += [{"path": f"{directory}/bin", "state": "directory"}]
            files += [{"path": f"{directory}/{name}", "state": "link", "target": target} for name, target in links.items()]
        return [*files, {"path": self.variables["scala_home"], "state": "link", "target": posixpath.basename(directory)}]
