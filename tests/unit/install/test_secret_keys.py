"""Which settings are secrets."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import flatten_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.secret_keys import Secret, find_secrets, is_secret
from sparkd.shared import secret_keys
from sparkd.shared.secret_keys import REDACTION_KEY, build_redaction_pattern, redact

PATTERN = build_redaction_pattern({})
AZURE = "spark.hadoop.fs.azure"


@pytest.mark.parametrize(
    "key",
    [
        "spark.hadoop.fs.s3a.secret.key",
        "spark.hadoop.fs.s3a.access.key",
        "spark.hadoop.fs.s3a.bucket.file-store.session.token",
        "spark.hadoop.fs.s3a.encryption.key",
        "spark.hadoop.fs.oss.accessKeySecret",
        f"{AZURE}.account.key.files.dfs.core.windows.net",
        f"{AZURE}.sas.cache.name.blob.core.windows.net",
        f"{AZURE}.sas.fixed.token.data.dfs.core.windows.net",
        f"{AZURE}.account.oauth2.client.secret.data.dfs.core.windows.net",
        "spark.hadoop.fs.gs.auth.service.account.private.key",
        "spark.hadoop.javax.jdo.option.ConnectionPassword",
        "spark.sql.catalog.rest.credential",
        "spark.authenticate.secret",
        "spark.org.apache.spark.ui.JWSFilter.param.secretKey",
        "ssl.quorum.keyStore.password",
        "DigestAuthenticationProvider.superDigest",
        *["AWS_SECRET_ACCESS_KEY", "PGPASSWORD", "MYSQL_PWD", "DB_PASS", "HF_TOKEN", "OPENAI_API_KEY", "DB_PASSWORD_PROD"],
    ],
)
def test_a_name_denotes_a_credential(key: str) -> None:
    assert is_secret(key)
    assert list(find_secrets(key, "/x7+Qz")) == ["/x7+Qz"]
    assert re.search(PATTERN, key)


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("spark.myapp.url", "jdbc:postgresql://db/hive?user=hive&password=hunter2&ssl=true"),
        ("spark.myapp.url", "jdbc:sqlserver://db;UID=hive;PWD=hunter2;encrypt=true"),
        ("spark.myapp.url", "jdbc:oracle:thin:hive/hunter2@db:1521/x"),
        ("https_proxy", "http://user:hunter2@proxy:3128"),
        ("spark.kafka.sasl.jaas.config", 'a.b.PlainLoginModule required username="app" password="hunter2";'),
        ("zookeeper_java_opts", "-Xss1m -Dzookeeper.ssl.keyStore.password=hunter2"),
        ("STORAGE", "DefaultEndpointsProtocol=https;AccountName=a;AccountKey=hunter2"),
        ("INPUT", "https://a.blob.core.windows.net/c?sv=2022&sig=hunter2"),
        ("SETTINGS", '{"type": "service_account", "private_key": "hunter2"}'),
        ("", "export DB_PASSWORD='hunter2'"),
        ("", 'export OPTS="-Ddb.password=hunter2 -Xss1m"'),
        ("export DB_PASSWORD=hunter2", ""),
        ("spark_rest_filters", {"a.Filter": {"secretKey": "hunter2", "mode": "strict"}}),
        ("spark.myapp.seed", Secret("hunter2")),
    ],
)
def test_a_value_contains_a_credential(key: str, value: object) -> None:
    assert list(find_secrets(key, value)) == ["hunter2"]
    if type(value) is str:
        assert re.search(PATTERN, key) or re.search(PATTERN, value)
        assert "hunter2" not in redact(key) + redact(value)


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("TOKENIZERS_PARALLELISM", "0"),
        ("MAX_TOKENS", 512),
        ("PWD", "/tmp"),
        ("GOOGLE_APPLICATION_CREDENTIALS", "/etc/gcs.json"),
        ("AWS_WEB_IDENTITY_TOKEN_FILE", "/run/token"),
        ("spark.security.credentials.hive.enabled", ""),
        ("spark.authenticate.secret.file", "/etc/secret"),
        ("spark.sparkd.zookeeper.secretFile", "/etc/secret"),
        ("spark.hadoop.fs.s3a.aws.credentials.provider", "a.b.Provider"),
        ("spark.hadoop.hadoop.security.credential.provider.path", "jceks://hdfs@nn:8020/a.jceks"),
        ("spark.hadoop.fs.gs.auth.service.account.json.keyfile", "/etc/gcs.json"),
        (f"{AZURE}.sas.token.provider.type.data.dfs.core.windows.net", "a.b.Provider"),
        (f"{AZURE}.account.auth.type.secret.dfs.core.windows.net", "OAuth"),
        ("spark.hadoop.fs.s3a.secret.key", "${env.AWS_SECRET_ACCESS_KEY}"),
        ("spark.hadoop.hadoop.security.token.service.use_ip", False),
        ("spark.redaction.regex", "(?i)secret|password|token"),
        ("spark.redaction.regex", PATTERN),
        ("spark.eventLog.dir", "abfss://logs@data.dfs.core.windows.net/spark"),
        ("spark.driver.extraJavaOptions", "-Dcom.sun.management.jmxremote.password.file=/etc/jmx"),
        ("ssl.keyStore.passwordPath", "/etc/zookeeper/password"),
        ("", 'export DB_PASSWORD="$(cat /etc/db)"'),
        ("export TOKENIZERS_PARALLELISM=false", ""),
        ("DB_PASSWORD", None),
    ],
)
def test_an_ordinary_setting_is_no_secret(key: str, value: object) -> None:
    assert not is_secret(key, value)


def test_a_private_key_is_a_secret_under_any_name() -> None:
    assert is_secret("spark.myapp.pem", "-----BEGIN PRIVATE KEY-----\nabc")


def test_encrypted_text_remains_a_secret_when_it_is_written() -> None:
    found = flatten_properties({"a": Secret("x\n"), "b": ["y", Secret("x")], "spark.jars": Secret("x, y"), "c": "x"})
    assert [name for name, value in found.items() if is_secret(name, value)] == ["a", "b", "spark.jars"]


WORDS = "pass pw pat pwd sas digest user info key base 64 api sse storage passwd authorization credentials my db".split()  # noqa: SIM905


@given(st.lists(st.tuples(st.sampled_from(["", ".", "_", "-"]), st.sampled_from(WORDS), st.sampled_from([str, str.upper, str.title]))))
def test_redaction_covers_every_secret_name(words: list[tuple]) -> None:
    name = "spark." + "".join(separator + case(word) for separator, word, case in words)
    if is_secret(name, "x"):
        assert re.search(PATTERN, name) and "hidden" not in redact(f"a -D{name}=hidden b")


@pytest.mark.parametrize("text", ["pat", "/home/pat:/opt/sas", "spark.sql.compat", "spark.kerberos.keytab", "spark://a:7077,b:7077"])
def test_spark_shows_ordinary_names_and_values(text: str) -> None:
    assert not re.search(PATTERN, text)


def test_the_pattern_adds_encrypted_names_and_keeps_other_patterns() -> None:
    encrypted = {"spark.hadoop.my.seed": secret_keys.Secret("x"), "spark.driver.extraJavaOptions": secret_keys.Secret("-Dmy.salt=x")}
    of_host = build_redaction_pattern(encrypted | {REDACTION_KEY: "account", "spark.plain": "x"})
    pattern = build_redaction_pattern({REDACTION_KEY: r"(x)\1"}, of_host)
    names = ["spark.hadoop.my.seed", "my.seed", "my.salt", "spark.account", "spark.xx", "spark.myapp.apiKey"]
    assert [name for name in [*names, "spark.plain", "my.seeds"] if re.search(pattern, name)] == names
    assert build_redaction_pattern({REDACTION_KEY: of_host}, of_host) == of_host
