"""Compare the Spark, Java and Python of a user's login shell with those of the services. No I/O."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

#: The file with the result of the last verification. The status playbook reads this file without root privileges.
RECORD = "/opt/spark-ha/verification.json"


@dataclass(frozen=True)
class Session:
    """The Spark, Java and Python that Spark's commands use in one environment.

    Symlinks in the paths are resolved. `java_error` and `python_error` are empty if the program works.
    """

    submit: str = ""
    spark_home: str = ""
    conf_dir: str = ""
    java: str = ""
    java_major: int = 0
    java_error: str = ""
    python: str = ""
    python_version: str = ""
    python_error: str = ""
    pyspark: str = ""


@dataclass
class Findings:
    """Problems fail the verification, and warnings do not."""

    problems: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)


def parse_java_major_version(output: str) -> int:
    """Return the major version in the output of ``java -version``, or 0."""
    found = re.search(r'version "(?:1\.)?(\d+)', output)
    return int(found[1]) if found else 0


def is_restricted_to_spark_group(mode: int, gid: int, spark_gid: int) -> bool:
    """Return whether a file has the permissions with which the roles restrict secrets to Spark's group."""
    return mode & 0o047 == 0o040 and gid == spark_gid


def is_within_directory(path: str, directory: str) -> bool:
    """Return whether a resolved path is a directory or lies below it."""
    return f"{path}/".startswith(f"{directory}/")


def parse_spark_defaults(text: str) -> dict[str, str]:
    """Return the properties of spark-defaults.conf."""
    return {key: re.sub(r"\\(.)", r"\1", value.strip()) for key, value in re.findall(r"(?m)^(spark\.[\w.]+)[ \t=:]+(.*)$", text)}


def parse_etc_environment(text: str) -> dict[str, str]:
    """Return the variables of /etc/environment. Like pam_env, this function removes quotes and expands nothing."""
    return {name: value.strip().strip("\"'") for name, value in re.findall(r"(?m)^[ \t]*(?:export )?(\w+)=([^#\n]*)", text)}


def worker_directories(configured: Collection[str], environment: Mapping[str, str], defaults: Mapping[str, str]) -> list[str]:
    """Return the local directories that a worker and its drivers write to, including those that only the configuration files name."""
    paths = [*configured, environment.get("SPARK_WORKER_DIR", ""), *environment.get("SPARK_LOCAL_DIRS", "").split(",")]
    if defaults.get("spark.eventLog.enabled", "").lower() == "true":
        paths.append(re.sub(r"^file:/+", "/", defaults.get("spark.eventLog.dir", "")))
    return list(dict.fromkeys(path for path in paths if path.startswith("/") and "${" not in path))


def compare_login_shell_with_services(user: str, login: Session, service: Session, java_versions: Collection[int]) -> Findings:
    """Compare a user's login shell with the services' environment. A different but working Java or Python is only a warning."""
    found = Findings()
    where = f"In a login shell of {user},"

    def advice_to_find_override(variable: str) -> str:
        return f"Remove the other setting. To find it, run: grep -rs {variable} /etc/{{environment,profile,bash}}* ~{user}/.*{{rc,profile}}"

    if not login.submit:
        found.problems.append(f"{where} spark-submit is not found. PATH must keep the entries of /etc/profile.d/spark-ha.sh.")
        return found
    if login.spark_home != service.spark_home:
        found.problems.append(
            f"{where} spark-submit starts {login.spark_home} instead of {service.spark_home}. {advice_to_find_override('SPARK_HOME')}"
        )
        return found
    if login.submit != service.submit:
        found.warnings.append(f"{where} spark-submit is {login.submit}, which precedes {service.submit} in PATH.")
    # A subdirectory is accepted too. Users who may not read secrets use a copy of the configuration in a subdirectory.
    if not is_within_directory(login.conf_dir, service.conf_dir):
        found.problems.append(
            f"{where} Spark reads {login.conf_dir} instead of {service.conf_dir}. {advice_to_find_override('SPARK_CONF_DIR')}"
        )
        return found
    java_fix = "Correct java_home, or the permissions of that Java." if login.java == service.java else advice_to_find_override("JAVA_HOME")
    if login.java_error:
        found.problems.append(f"{where} Spark's Java {login.java} does not run: {login.java_error}. {java_fix}")
    elif login.java_major != service.java_major:
        text = f"{where} Spark uses Java {login.java_major} ({login.java}), but the services use Java {service.java_major}."
        (found.warnings if login.java_major in java_versions else found.problems).append(f"{text} {java_fix}")
    python_fix = (
        "Set spark_python to a Python that this Spark supports."
        if login.python == service.python
        else advice_to_find_override("PYSPARK_PYTHON")
    )
    if login.python_error:
        found.problems.append(f"{where} {login.python} cannot import pyspark: {login.python_error}. {python_fix}")
    elif login.pyspark and not is_within_directory(login.pyspark, service.spark_home):
        found.problems.append(f"{where} {login.python} imports {login.pyspark}, which is not in {service.spark_home}. Uninstall that copy.")
    elif login.python_version and service.python_version and login.python_version != service.python_version:
        found.warnings.append(
            f"{where} PySpark uses Python {login.python_version} ({login.python}), but the services use Python {service.python_version}."
        )
    return found
