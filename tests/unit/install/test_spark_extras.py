"""Tests of extra jars, configuration files and loggers, and of the copies without secrets."""

import hashlib
import re
import subprocess
from collections import defaultdict
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import spark_extras
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import spark_secrets
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.secret_keys import Secret
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install import spark_files
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import spark_config

SHA256 = hashlib.sha256(b"jar").hexdigest()
VERSIONS = {"spark_version": "4.3.0", "spark_extra_versions": ["3.5.9"], "_spark_extra_versions": ["3.5.9"], "spark_install_root": "/o"}


def host_state(root: Path, *jars: str) -> spark_extras.HostState:
    command = spark_extras.state_probe_command(str(root), [str(root)], jars, str(root))
    return spark_extras.parse_state(subprocess.run(["sh", "-c", command], capture_output=True, text=True, check=True).stdout)


def write(path: Path, text: str) -> str:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return str(path)


def test_only_missing_and_changed_jars_are_uploaded_and_unlisted_jars_are_removed(tmp_path: Path) -> None:
    root = tmp_path / "with blank"
    same, changed, old = (write(root / f"extra-jars/{name}.jar", text) for name, text in (("a", "jar"), ("b", "drift"), ("old", "jar")))
    write(root / "jars/by-hand.jar", "jar")
    wanted = dict.fromkeys((same, changed, f"{root}/extra-jars/new.jar"), SHA256)
    uploads, entries = spark_extras.plan_jar_changes(wanted, host_state(root, *wanted), [str(root)])
    assert uploads == list(wanted)[1:]
    assert [entry["path"] for entry in entries if entry["state"] == "absent"] == [f"{root}/jars/old.jar", old]


def test_a_former_spark_version_keeps_its_jars_unless_another_release_replaces_them(tmp_path: Path) -> None:
    former, extra = tmp_path / "spark-3.5.9", tmp_path / "spark-3.4.4"
    for home, name in ((former, "hadoop-aws-3.3.4"), (former, "postgresql-42.1"), (extra, "unlisted")):
        write(home / f"extra-jars/{name}.jar", "jar")
    write(former / "extra-jars/sparkd-writes.jar", "jar")
    (former / "conf").symlink_to("/etc/spark")
    state = spark_extras.parse_state(
        subprocess.getoutput(spark_extras.state_probe_command("/none", [str(former), str(extra)], [], str(tmp_path)))  # noqa: S605
    )
    _, entries = spark_extras.plan_jar_changes({f"{former}/extra-jars/org.postgresql@postgresql-42.7.jar": SHA256}, state, state.never_main)
    assert {Path(entry["path"]).stem for entry in entries if entry["state"] == "absent"} == {"postgresql-42.1", "sparkd-writes", "unlisted"}


def test_an_existing_jar_is_never_replaced(tmp_path: Path) -> None:
    write(tmp_path / "jars/a.jar", "jar")
    path = f"{tmp_path}/extra-jars/a.jar"
    assert spark_extras.plan_jar_changes({path: SHA256}, host_state(tmp_path, path)) == ([], [])
    with pytest.raises(ValueError, match="already exists with different content"):
        spark_extras.plan_jar_changes({path: "0" * 64}, host_state(tmp_path, path))


@pytest.mark.parametrize(("is_worker", "more"), [(True, ["/o/spark-3.5.9/extra-jars/b.jar"]), (False, [])])
def test_jars_follow_spark_version_unless_they_name_versions(is_worker: bool, more: list[str]) -> None:
    jars = spark_extras.parse_extra_jars(["files/a.jar", {"url": "https://h/b.jar?signature=1", "checksum": SHA256, "versions": ["3.5.9"]}])
    paths = spark_extras.jars_by_install_path(jars, VERSIONS | {"_spark_has_extra_versions": is_worker})
    assert list(paths) == ["/o/spark-4.3.0/extra-jars/a.jar", *more]


def test_a_download_is_verified_and_then_served_from_the_cache(tmp_path: Path) -> None:
    origin = Path(write(tmp_path / "a.jar", "damaged"))
    (jar,) = spark_extras.parse_extra_jars([{"url": origin.as_uri(), "checksum": f"sha256:{SHA256}"}])
    with pytest.raises(ArtifactError, match="checksum"):
        spark_extras.download_jar(jar, tmp_path / "cache")
    origin.write_text("jar")
    first = spark_extras.download_jar(jar, tmp_path / "cache")
    origin.unlink()
    assert spark_extras.download_jar(jar, tmp_path / "cache") == first == (first[0], SHA256)


@pytest.mark.parametrize(
    ("parse", "given", "message"),
    [
        (spark_extras.parse_extra_jars, ["https://user:hidden@h/a.jar"], "a.jar has no checksum"),
        (spark_extras.parse_extra_jars, ["org.postgresql:postgresql:42.7.4"], "not a jar's file name"),
        (spark_extras.parse_extra_jars, [{"src": "a.jar", "sha256": SHA256}], "unknown key sha256"),
        (spark_extras.parse_conf_files, {"../passwd": ""}, "not a plain file name"),
        (spark_extras.parse_conf_files, {"log4j2.properties": ""}, "spark_loggers"),
        (spark_extras.parse_conf_files, {"hive-site.xml": "files/hive-site.xml"}, "src: files/hive-site.xml"),
        (spark_extras.parse_conf_files, {"hive-site.xml": None}, "needs either src"),
        (spark_extras.parse_loggers, {"org.apache.kafka": "quiet"}, "'quiet'. Use one of"),
    ],
)
def test_invalid_entries_are_rejected(parse: Any, given: Any, message: str) -> None:
    with pytest.raises(ValueError, match=message) as error:
        parse(given)
    assert "hidden" not in str(error.value)


def variables(**given: Any) -> dict[str, Any]:
    return defaultdict(str, spark_defaults={}, cluster_leaving_properties={}, spark_conf_dir="/c") | given


def test_spark_redacts_the_properties_of_a_secret_file() -> None:
    xml = "<property><name>my.seed</name><value>x7</value></property><property><name>my.flag</name><value>true</value></property>"
    files = spark_extras.parse_conf_files({"core-site.xml": {"content": xml, "secret": True}})
    entries = spark_files._configuration_entries(
        variables(), lambda _, properties: properties.get("spark.redaction.regex"), True, spark_extras.HostState(), files
    )
    (pattern,) = (entry["content"] for entry in entries if entry["path"] == "/c/spark-defaults.conf")
    assert re.search(pattern, "my.seed") and not re.search(pattern, "my.flag")


def test_the_directory_without_secrets_has_the_portable_defaults() -> None:
    inventory = variables(spark_defaults={"spark.db.password": "hidden", "spark.speculation": "true"})
    entries = spark_files._configuration_entries(inventory, lambda _, properties: str(properties), True, spark_extras.HostState(), [])
    (content,) = (entry["content"] for entry in entries if entry["path"] == "/c/without-secrets/portable-defaults.conf")
    assert "spark.speculation" in content and "hidden" not in content


def test_an_encrypted_value_with_an_ordinary_name_is_not_portable() -> None:
    inventory = variables(spark_defaults={"spark.myapp.seed": Secret("hidden"), "spark.speculation": "true"})
    entries = spark_files._configuration_entries(inventory, lambda _, properties: str(properties), True, spark_extras.HostState(), [])
    (content,) = {entry["content"] for entry in entries if entry["path"].endswith("/portable-defaults.conf")}
    assert "spark.speculation" in content and "hidden" not in content


def test_only_files_from_the_inventory_are_removed(tmp_path: Path) -> None:
    write(tmp_path / ".extra-files", "old.xml\nkept.xml\n../outside\nspark-env.sh\n")
    write(tmp_path / "by-hand.xml", "")
    files = spark_extras.parse_conf_files({"kept.xml": "<a/>"})
    entries = spark_files._configuration_entries(variables(), lambda *_, **__: "", True, host_state(tmp_path), files)
    assert [entry["path"] for entry in entries if entry.get("state") == "absent" and entry["path"].startswith("/c/")] == [
        "/c/old.xml",
        "/c/without-secrets",
    ]


@pytest.mark.parametrize(
    ("machine", "line", "given", "backend"),
    [
        ("aarch64", "3.5", {}, "ROCKSDB"),
        ("aarch64", "3.5", {"spark.shuffle.service.db.backend": "LEVELDB"}, "LEVELDB"),
        ("x86_64", "3.5", {}, None),
        ("aarch64", "4.3", {}, None),
    ],
)
def test_the_shuffle_service_of_spark_3_uses_rocksdb_on_arm(machine: str, line: str, given: dict[str, str], backend: str | None) -> None:
    found = spark_config.application_defaults(
        variables(spark_shuffle_service=True, cluster_spark_line=line, spark_defaults=given), True, machine
    )
    assert found.get("spark.shuffle.service.db.backend") == backend


@pytest.mark.parametrize(
    ("name", "text", "public"),
    [
        ("a.properties", "a=1\ndb.password = x\\\n  y\nb=2\n", "a=1\nb=2\n"),
        ("jaas.conf", 'Client {\n  password="x";\n};\n', ""),
        ("a.xml", '<source url="jdbc:x://h?password=x"/>', "<configuration/>\n"),
        ("metrics.properties", "*.sink.csv.period=1\n", "*.sink.csv.period=1\n"),
    ],
)
def test_file_without_secrets(name: str, text: str, public: str) -> None:
    assert spark_secrets.redact_config_file(name, text) == public


@pytest.mark.parametrize("lines", [["A=1", 'export DB_PASSWORD="x', 'y"'], ["A=1", "login \\", "DB_PASSWORD=x"]])
def test_no_shell_line_is_public_if_a_secret_spans_lines(lines: list[str]) -> None:
    assert spark_secrets.redact_shell_lines(lines) == []


def test_the_state_lists_the_archives_of_all_installed_versions(tmp_path: Path) -> None:
    assert host_state(tmp_path).archives == ()
    write(tmp_path / "spark-3.4.4/class-archive/conf.jar", "")
    write(tmp_path / "spark-foreign/class-archive/other", "")
    assert host_state(tmp_path).archives == (f"{tmp_path}/spark-3.4.4/class-archive",)
