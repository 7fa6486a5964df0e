"""Derives a driver's launch settings from its Spark properties, for `sparkd submit`, the REST server and the worker."""

from __future__ import annotations

import re
from collections.abc import Mapping

from .quoting import split_quoted_words

MASTER_SCHEME = "spark://"
JAVA_OPTION_KEYS = ("spark.driver.defaultJavaOptions", "spark.driver.extraJavaOptions")
#: These keys hold comma-separated paths and URLs.
PATH_KEYS = ("spark.jars", "spark.files", "spark.archives", "spark.submit.pyFiles")
#: Spark removes these characters from both ends of a value in a properties file, even if they are escaped (Utils.trimExceptCRLF).
_TRIMMED = "".join(chr(code) for code in range(ord(" ") + 1) if chr(code) not in "\r\n")


def split_command(text: str) -> list[str]:
    """Split like Spark's Utils.splitCommandString: a backslash escapes only inside double quotes, and an unclosed quote is allowed."""
    return split_quoted_words(text, escaping=('"',), blank=" \t\r\n".__contains__) if text else []


def java_options(properties: Mapping[str, str]) -> tuple[str, ...]:
    """Return the driver's JVM options: the default options first, then the extra options."""
    return tuple(option for key in JAVA_OPTION_KEYS for option in split_command(properties.get(key, "")))


def normalize_heap_size(text: str, memory_mb: int) -> str:
    """Return spark.driver.memory in a form that PySpark can pass to -Xmx, which accepts fewer units than Spark does."""
    return text if re.fullmatch(r"\d+[kmgt]", text, re.IGNORECASE) else f"{memory_mb}m"


def describe_trimmed_variable(properties: Mapping[str, str]) -> str:
    """Return an error if Spark would change the value of an executor's variable, or else "". The value may be secret, and is omitted."""
    for key, value in properties.items():
        name = key.removeprefix("spark.executorEnv.")
        if name != key and value != value.strip(_TRIMMED):
            return (
                f"the value of the variable {name} starts or ends with whitespace, which Spark would remove for the executors; "
                f"remove or encode the whitespace, or if only the driver needs the value, pass --conf {key}= to sparkd submit"
            )
    return ""


def class_path(properties: Mapping[str, str]) -> tuple[str, ...]:
    """Return the entries of spark.driver.extraClassPath."""
    return _split_path_list(properties.get("spark.driver.extraClassPath", ""))


def library_path(properties: Mapping[str, str]) -> tuple[str, ...]:
    """Return the entries of spark.driver.extraLibraryPath."""
    return _split_path_list(properties.get("spark.driver.extraLibraryPath", ""))


def _split_path_list(text: str) -> tuple[str, ...]:
    return tuple(filter(None, text.split(":")))


def master_addresses(url: str) -> list[str]:
    """Return each host:port of a spark:// URL, or an empty list for any other master URL."""
    return [item.strip() for item in url.removeprefix(MASTER_SCHEME).split(",")] if url.startswith(MASTER_SCHEME) else []


def merge_master_urls(url: str, other: str) -> str:
    """Return the master URL `url`, extended with the masters in the URL `other`.

    If the two URLs have no master in common, they are assumed to describe different clusters, and `url` is returned unchanged.
    """
    first, second = master_addresses(url), master_addresses(other)
    return url if set(first).isdisjoint(second) else MASTER_SCHEME + ",".join(dict.fromkeys(first + second))
