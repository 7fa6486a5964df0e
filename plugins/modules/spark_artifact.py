#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Prepare Spark's distribution once, on the controller."""

from __future__ import annotations

import json
import tempfile
from pathlib import Path
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import (
    ArtifactError,
    Bundle,
    Checksum,
    cache_lock,
    fetch_origin_checksum,
    fetch_verified,
    file_digest,
    parse_checksum,
    read_valid_cache_record,
    strip_url_secrets,
    verify_file,
    write_cache_record,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.spark_layout import (
    LAYOUT,
    repack_distribution,
    verified_cache_key_prefix,
    write_zookeeper_tar,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.wheels import (
    download_requirements,
    fetch_setuptools_wheel,
    unpack_setuptools_for_build,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.quiet_module import QuietModule

DOCUMENTATION = r"""
module: spark_artifact
short_description: Prepare Spark's distribution once, on the controller
description:
  - Downloads or reads a Spark distribution, verifies it, and caches it as an uncompressed tar with the layout of SPARK_HOME.
    A second, small tar contains the ZooKeeper jars that are bundled with Spark.
  - Later runs reuse the cache, and rebuild it if it is damaged. Concurrent runs wait for each other, and an interrupted run leaves
    no incomplete archive.
  - Run it with C(delegate_to=localhost) and C(run_once=true).
options:
  version:
    description: Version of Spark.
    type: str
    required: true
  source:
    description: V(pypi) downloads pyspark with pip, V(archive) downloads Apache's tarball from I(mirrors), and V(local) reads I(path).
    type: str
    choices: [pypi, archive, local]
    default: pypi
  cache_dir:
    description: Cache directory, which is created if necessary.
    type: path
    required: true
  mirrors:
    description:
      - For V(archive), base URLs under which C(spark/spark-VERSION/) is found, tried in order.
      - The .sha512 file is read only from the last URL, which is the upstream site. A URL may contain a login.
    type: list
    elements: str
    default: ['https://archive.apache.org/dist']
  checksum:
    description:
      - Expected checksum of the download, V(sha256:...) or V(sha512:...); V(pypi) needs a sha256.
      - May be empty for V(archive), which then uses the .sha512 file, and for V(local), which is then not verified.
    type: str
    default: ''
  path:
    description: For V(local), the path of a pyspark package or of Apache's tarball.
    type: path
  timeout:
    description: Seconds without data after which a download fails.
    type: int
    default: 60
  bundle:
    description: Directory of an offline bundle to use instead of the network. If omitted, the variable C(cluster_bundle) is used.
    type: str
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Prepare Spark once, on the controller
  spark_artifact:
    version: 4.3.0
    cache_dir: ~/.cache/spark-ha
    checksum: sha256:e8c517948eff7088a7aa07449aa8eafa4a15a8d50319de2525a6fd26622476c6
  delegate_to: localhost
  run_once: true
  register: spark_artifact
"""

RETURN = r"""
spark:
  description: The distribution. Its keys are name (file name), path (on the controller) and sha256.
  returned: success
  type: dict
zookeeper:
  description: ZooKeeper's jars from it, with the same keys.
  returned: success
  type: dict
zookeeper_version:
  description: Version of the ZooKeeper in Spark's jars.
  returned: success
  type: str
scala_version:
  description: Version of the Scala library in Spark's jars.
  returned: success
  type: str
py4j_version:
  description: Version of py4j.
  returned: success
  type: str
origin:
  description: Where the distribution came from.
  returned: success
  type: str
"""


def download_pyspark_with_pip(version: str, checksum: Checksum | None, folder: Path, cache: Path) -> tuple[Path, str]:
    """Download the pyspark package with this Python's pip, so that the user's pip configuration (index, proxy, CA) applies.

    Raises ArtifactError with the end of pip's output.
    """
    if checksum is None or checksum.algorithm != "sha256":
        raise ArtifactError(
            f"pyspark {version} has no known sha256. Set spark_checksum: sha256:<digest> (for one of spark_extra_versions: "
            f'spark_extra_checksums: {{"{version}": "sha256:<digest>"}}); scripts/spark-checksum {version} prints it.'
        )
    options = ["--no-deps", "--no-binary=pyspark", "--require-hashes"]
    # pip runs the package's setup.py to read the metadata, which needs setuptools.
    try:
        environment = unpack_setuptools_for_build(fetch_setuptools_wheel(cache), folder)
        options.append("--no-build-isolation")
    except ArtifactError:
        # The pinned setuptools wheel is unavailable. Try the installed setuptools; if that is unsuitable, pip reports the error below.
        environment = {}
    requirement = f"pyspark=={version} --hash=sha256:{checksum.digest}"
    found = download_requirements(f"pyspark=={version} ({checksum})", requirement, options, folder, environment, timeout=None)
    verify_file(found[0], checksum, f"pyspark=={version} from pip")
    return found[0], f"pyspark=={version} {checksum}"


def download_apache_archive(params: dict[str, Any], checksum: Checksum | None, folder: Path) -> tuple[Path, str]:
    """Fetch Apache's tarball from the first mirror that has it. Raises ArtifactError with the reason per mirror."""
    version = params["version"]
    name = f"spark-{version}-bin-hadoop3.tgz"
    urls = [f"{mirror.rstrip('/')}/spark/spark-{version}/{name}" for mirror in params["mirrors"]]
    if not urls:
        raise ArtifactError("spark_source is archive and spark_mirrors is empty. Add at least https://archive.apache.org/dist")
    if checksum is None:
        checksum = fetch_origin_checksum(urls, timeout=min(15, params["timeout"]))
    url = fetch_verified(urls, checksum, folder / name, timeout=params["timeout"])
    return folder / name, f"{url} {checksum}"


def verify_local_archive(params: dict[str, Any], checksum: Checksum | None) -> tuple[Path, str]:
    """Return the local file and its origin, after verifying the file if a checksum is given. Raises ArtifactError."""
    if not params["path"]:
        raise ArtifactError("spark_source is local and spark_local_file is empty. Set it to the distribution's path on the controller.")
    path = Path(params["path"])
    if not path.is_file():
        raise ArtifactError(f"spark_local_file '{path}' is not a file on the controller.")
    if checksum:
        verify_file(path, checksum, str(path))
    return path, f"local file {path.name}"


def distribution_cache_key(params: dict[str, Any]) -> str:
    """Return the cache key that identifies the requested distribution.

    The key always contains the Spark version. If a checksum is configured, the key contains it and ignores the download source.
    Without a checksum, the key contains the source. For a local file, it also contains the path, the size and the modification time.
    """
    if params["checksum"]:
        return f"layout {LAYOUT}, {params['version']} {parse_checksum(params['checksum'])}"
    parts = [f"layout {LAYOUT},", params["source"], params["version"]]
    if params["source"] == "local":
        path = Path(params["path"] or "")
        stat = path.stat() if path.is_file() else None
        parts += [str(path), str(stat and (stat.st_size, stat.st_mtime_ns))]
    return " ".join(parts)


def find_cached_archive(path: Path, wanted: str, prefix: str = "") -> tuple[str, dict[str, str]] | None:
    """Return the SHA-256 and the metadata of a cached file, or None if it is missing or was built for another request.

    The file's stored cache key must equal ``wanted`` or start with ``prefix``.
    """
    found = read_valid_cache_record(path)
    recipe = found[1].get("recipe", "") if found else ""
    return found if recipe == wanted or (prefix and recipe.startswith(prefix)) else None


def copy_archive_from_bundle(params: dict[str, Any], dest: Path, accepted: str) -> tuple[str, dict[str, str]]:
    """Copy the Spark archive from the offline bundle to `dest`, and return its SHA-256 and metadata.

    Raises ArtifactError if the bundle lacks the archive, or if the archive's cache key does not start with `accepted`.
    """
    bundle, name = Bundle(params["bundle"]), f"spark/{dest.name}"
    if not {name, f"{name}.json"} <= bundle.digests.keys():
        present = [Path(other).stem.removeprefix("spark-") for other in bundle.list_bundle_files("spark") if other.endswith(".tar")]
        raise bundle.missing_software_error(f"Spark {params['version']} (it has {', '.join(present) or 'no Spark'})")
    facts: dict[str, str] = json.loads(bundle.verified_path(f"{name}.json").read_text(encoding="utf-8"))
    if not facts["recipe"].startswith(accepted):
        wanted = params["checksum"] or f"the source {params['source']}"
        raise bundle.missing_software_error(f"Spark {params['version']} with {wanted} (its archive was prepared as: {facts['recipe']})")
    bundle.copy_bundle_file(name, dest)
    return bundle.digests[name], facts


def archive_result_fields(path: Path, sha256: str) -> dict[str, str]:
    """Return the description of an archive that the install tasks need."""
    return {"name": path.name, "path": str(path), "sha256": sha256}


def prepare_spark_archives(params: dict[str, Any], check_mode: bool) -> dict[str, Any]:
    """Build the archives that the cache lacks, and return the module's result. Raises ArtifactError."""
    version, cache = params["version"], Path(params["cache_dir"])
    checksum = parse_checksum(params["checksum"]) if params["checksum"] else None
    spark, wanted, changed = cache / f"spark-{version}.tar", distribution_cache_key(params), False

    # A download from PyPI requires a checksum. Without a checksum, accept a cached archive that was verified when it was downloaded.
    # Users can then keep an older Spark version, or roll back to it, after setting spark_checksum for a newer version.
    verified = verified_cache_key_prefix(version) if params["source"] == "pypi" and not checksum else ""

    # With source=local, prefer the local file to the offline bundle. Use the bundle if the file does not exist on this controller.
    bundled = bool(params.get("bundle")) and not (params["source"] == "local" and Path(params["path"] or "").is_file())
    if bundled and params["source"] == "local" and not checksum:
        verified = f"layout {LAYOUT}, local {version} "

    found = find_cached_archive(spark, wanted, verified)
    if check_mode and not found:
        return {"changed": True, "msg": f"would prepare {spark}"}
    with cache_lock(cache, f"spark-{version}"):
        found = find_cached_archive(spark, wanted, verified)  # A concurrent run may have built the archive while this run waited.
        if not found and bundled:
            found, changed = copy_archive_from_bundle(params, spark, verified or wanted), True
            write_cache_record(spark, *found)
        elif not found:
            with tempfile.TemporaryDirectory(prefix=f".spark-{version}.download-", dir=cache) as scratch:
                if params["source"] == "pypi":
                    source, origin = download_pyspark_with_pip(version, checksum, Path(scratch), cache)
                elif params["source"] == "archive":
                    source, origin = download_apache_archive(params, checksum, Path(scratch))
                else:
                    source, origin = verify_local_archive(params, checksum)
                part = Path(scratch) / spark.name
                release = f"{source.name} {checksum}" if checksum else origin
                sha256, facts = repack_distribution(source, part, version, release)
                part.replace(spark)
            facts |= {"origin": origin, "recipe": wanted}
            write_cache_record(spark, sha256, facts)
            found, changed = (sha256, facts), True
        sha256, facts = found
    small = cache / f"zookeeper-{facts['zookeeper_version']}-spark-{version}.tar"
    with cache_lock(cache, small.stem):
        of_zookeeper = find_cached_archive(small, sha256)
        if not of_zookeeper:
            if not changed and file_digest(spark) != sha256:
                raise ArtifactError(f"{spark} is damaged: remove it and run again.")
            part = small.with_name(f"{small.name}.part-0")
            small_sha256 = write_zookeeper_tar(spark, part, facts)
            part.replace(small)
            of_zookeeper = (small_sha256, facts | {"recipe": sha256})
            write_cache_record(small, *of_zookeeper)
            changed = True
    versions = {key: value for key, value in facts.items() if key.endswith("_version") or key == "origin"}
    return {
        "changed": changed,
        "spark": archive_result_fields(spark, sha256),
        "zookeeper": archive_result_fields(small, of_zookeeper[0]),
        **versions,
    }


def main() -> None:
    """Run the module."""
    module = QuietModule(
        argument_spec={
            "version": {"type": "str", "required": True},
            "source": {"type": "str", "choices": ["pypi", "archive", "local"], "default": "pypi"},
            "cache_dir": {"type": "path", "required": True},
            "bundle": {"type": "str"},
            "mirrors": {"type": "list", "elements": "str", "default": ["https://archive.apache.org/dist"]},
            "checksum": {"type": "str", "default": ""},
            "path": {"type": "path"},
            "timeout": {"type": "int", "default": 60},
        },
        supports_check_mode=True,
    )
    params = dict(module.params)
    # Remove passwords from the URLs, because Ansible includes the module's parameters in the result.
    module.params["mirrors"] = [strip_url_secrets(url) for url in params["mirrors"]]
    try:
        module.exit_json(**prepare_spark_archives(params, module.check_mode))
    except (ArtifactError, OSError) as error:
        module.fail_json(msg=str(error))


if __name__ == "__main__":
    main()
