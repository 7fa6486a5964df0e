"""Remove Spark's authentication secret from submissions and registrations before they are stored. No I/O.

Workers supply the current secret at launch (processes/launching/security.py). A stored secret would be copied to ZooKeeper and to backups,
and would be out of date after a rotation.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import replace

from ..core.values import DriverDescription
from ..rpc.java import mutf, reader, writer
from ..rpc.java.graph import JavaArray, JavaObject, Node
from ..rpc.spark.auth_settings import SECRET_KEY, SECRET_VARIABLE
from ..settings import SparkAuth

#: A secret of at least this many characters is recognized wherever it occurs. A shorter secret, such as "spark", can be ordinary text.
DISTINCTIVE = 16
#: Matches the secret's value in a command line, such as spark.driver.extraJavaOptions or SPARK_SUBMIT_OPTS.
_ASSIGNMENT = re.compile(rf"""(?<={re.escape(SECRET_KEY)}=)(?:"[^"]*"|'[^']*'|[^\s"']+)""")
_OPTION = f"-D{SECRET_KEY}="


class SecretInArguments(ValueError):
    """A submission has the secret in an argument or a variable from which it cannot be removed. The message is shown to the user."""


def remove_secret_from_submission(description: DriverDescription, auth: SparkAuth | None) -> DriverDescription:
    """Return a submission without the secret in its properties, JVM options, environment and payload. Raises SecretInArguments.

    `auth` holds the cluster's secret. The submission may carry a different secret, which is removed too. On an open cluster, a plain
    command is unchanged, because its secret can only belong to another cluster.
    """
    if auth is None and description.kind == "command":
        return description
    eraser = _Eraser(auth, description.environment)
    # Removing a part of an argument would silently change the program's input, so the submission is rejected instead.
    if auth is not None and any(eraser.erase_from_text(text) != text for text in (*description.argv, *description.arguments)):
        raise SecretInArguments(
            f"The submission's arguments contain the value of {SECRET_KEY}, which would be visible in the process list and the web UI. "
            "Remove the secret from the arguments. The worker supplies the secret to the driver."
        )
    # A submission with a payload carries spark-submit's entire environment. The user did not choose those variables, so they are erased.
    if not description.payload and (names := eraser.variables_with_secret()):
        raise SecretInArguments(
            f"The submission's environment contains the value of {SECRET_KEY} in {', '.join(names)}, which would be stored with the "
            "driver. Remove the secret from the environment. The worker supplies the secret to the driver."
        )
    return replace(
        description,
        properties=eraser.erase_from_mapping(description.properties),
        environment=eraser.erase_from_mapping(description.environment),
        java_options=tuple(eraser.erase_from_text(option) for option in description.java_options if not option.startswith(_OPTION)),
        payload=eraser.erase_from_java_stream(description.payload),
    )


def remove_secret_from_registration(stream: bytes, environment: Mapping[str, str], auth: SparkAuth | None) -> bytes:
    """Return a serialized RegisterApplication without the secret. `environment` is the executor environment in that message."""
    return _Eraser(auth, environment).erase_from_java_stream(stream)


def replace_strings_in_java_stream(stream: bytes, erase: Callable[[str], str]) -> bytes:
    """Return a Java stream in which `erase` has been applied to every string."""
    root = reader.deserialize(stream)
    pending, seen = [root], {id(root)}
    erased: dict[str, str] = {}  # A stream can refer to one long string many times, so each distinct string is processed once.

    def replace_string_or_queue_node(node: Node) -> Node:
        if type(node) is str:
            if node not in erased:
                erased[node] = erase(node)
            return erased[node]
        if isinstance(node, JavaObject | JavaArray) and id(node) not in seen:
            seen.add(id(node))
            pending.append(node)
        return node

    while pending:
        node = pending.pop()
        if isinstance(node, JavaObject):
            for part in node.data:
                part.values = {name: replace_string_or_queue_node(value) for name, value in part.values.items()}
                part.annotations = [replace_string_or_queue_node(value) for value in part.annotations]
        elif isinstance(node, JavaArray) and isinstance(node.values, list):
            node.values = [replace_string_or_queue_node(value) for value in node.values]
    return writer.serialize(root)


class _Eraser:
    """Erases the secret from the parts of one submission."""

    def __init__(self, auth: SparkAuth | None, environment: Mapping[str, str]) -> None:
        self.literal = auth.secret if auth is not None and len(auth.secret) >= DISTINCTIVE else ""
        # A serialized map stores keys and values as separate strings, so this variable's value can only be found by comparison.
        self._variable = environment.get(SECRET_VARIABLE, "")
        self._environment, self._values = environment, frozenset(environment.values())

    def variables_with_secret(self) -> list[str]:
        """Return the variables that contain the secret in another form than Spark's own variable or property."""
        return [
            name
            for name, text in self._environment.items()
            if self.literal and not _is_secret_setting_name(name) and self.literal in _ASSIGNMENT.sub("", text)
        ]

    def erase_from_text(self, text: str) -> str:
        text = _ASSIGNMENT.sub("", text) if SECRET_KEY in text else text
        return text.replace(self.literal, "") if self.literal else text

    def erase_from_mapping(self, values: Mapping[str, str]) -> dict[str, str]:
        return {name: self.erase_from_text(text) for name, text in values.items() if not _is_secret_setting_name(name)}

    def erase_from_java_stream(self, stream: bytes) -> bytes:
        """Return a valid Java stream with the secret erased from all strings. A stream without a secret is returned unchanged."""
        if not any(mutf.encode(text) in stream for text in (SECRET_KEY, SECRET_VARIABLE, self.literal) if text):
            return stream
        return replace_strings_in_java_stream(stream, self._erase_from_java_string)

    def _erase_from_java_string(self, text: str) -> str:
        name, equals, _ = text.partition("=")
        if equals and name.startswith("-Dspark.") and name.endswith(SECRET_VARIABLE):  # For example, spark.executorEnv.NAME.
            return f"{name}="
        # The value of a single JVM option may contain spaces. In a variable, a space starts the next option.
        if text.startswith(_OPTION) and text not in self._values:
            return _OPTION
        return "" if text == self._variable else self.erase_from_text(text)


def _is_secret_setting_name(name: str) -> bool:
    """Return whether Spark reads the secret from this property or variable."""
    return name == SECRET_KEY or name.endswith(SECRET_VARIABLE)
