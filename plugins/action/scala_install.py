"""Install Scala from the configured source and create SCALA_HOME."""

from pathlib import Path

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import (
    ArtifactError,
    fetch_into_cache,
    read_valid_cache_record,
    strip_url_secrets,
    url_file_name,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software.scala import Scala


class ActionModule(HostAction):
    """See the documentation of the scala_install module."""

    def run_steps(self) -> None:
        """Install Scala. The result's key `verified` is true if the installation is unchanged and has already passed its test."""
        scala = Scala(self.variables)
        if scala.installation_source == "archive":
            self._install_from_archive(scala)
        elif scala.installation_source == "distribution":
            self.install_packages(["scala"])
            Display().warning(
                f"scala_source is distribution. This Spark version needs Scala {self.variables['cluster_scala_line']}, "
                "and cannot run applications that were compiled with another minor version. Set scala_source to spark to match it."
            )
        result = self.run_module(
            "spark_ha.standalone.host_files",
            {"stat": [scala.verification_marker_path], "files": scala.host_file_entries(self.render_template)},
        )
        self.result.update(
            paths=result["paths"], stamp=scala.verification_marker_path, verified=bool(result["existing"]) and not self.result["changed"]
        )

    def _install_from_archive(self, scala: Scala) -> None:
        cache, urls = Path(self.variables["cluster_cache_dir"]).expanduser(), scala.archive_urls()
        if self._task.check_mode and urls and not read_valid_cache_record(cache / url_file_name(urls[0])):
            self.result.update(changed=True, msg=f"would download {strip_url_secrets(urls[0])}")
            return
        try:
            # The cache is locked, so only one of the parallel tasks downloads the archive.
            _, path, sha256 = fetch_into_cache(cache, urls, self.variables["scala_checksum"], bundle=self.variables["cluster_bundle"])
        except OSError as error:
            raise ArtifactError(f"Cannot store Scala's archive in cluster_cache_dir ({cache}): {error}") from error
        self.install_archive({"name": path.name, "path": str(path), "sha256": sha256}, scala.installation_directory, strip_components=1)
