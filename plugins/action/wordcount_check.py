"""Compare Spark's word count with an independent count on the controller, and print the result."""

from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleActionFail

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.text_table import format_table
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.wordcount import most_frequent_words, validate_spark_result


class ActionModule(DocumentedAction):
    """The module ``wordcount_check`` documents the arguments and the result."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:  # noqa: ARG002
        """Print the most frequent words. If Spark's counts are wrong, fail and list the first words that differ."""
        try:
            # newline="" preserves the file's line endings, which the line count depends on.
            with Path(args["text"]).expanduser().open(encoding="utf-8", newline="") as file:
                text = file.read()
        except (OSError, UnicodeDecodeError) as error:
            raise AnsibleActionFail(f"wordcount_text is {args['text']!r}: {error}; set it to a UTF-8 text file") from error
        result = args["result"]
        wrong = validate_spark_result(text, result)
        hosts = result.get("hosts") or {}
        if len(hosts) < args["hosts_min"]:
            wrong.append(f"tasks ran on {len(hosts)} hosts ({', '.join(hosts)}), {args['hosts_min']} were expected")
        show = self._display.display
        counts = result.get("counts") or {}
        rows = [(word, str(count)) for word, count in most_frequent_words(counts, args["top"])]
        show("\n".join(format_table(("WORD", "COUNT"), rows, frozenset({1}))))
        show(
            f"\n{sum(counts.values())} words, {len(counts)} distinct, {result.get('lines')} lines,"
            f" in {result.get('seconds')} s with Spark {result.get('spark')} as {result.get('application')} at {result.get('master')}"
        )
        show("Tasks ran on: " + ", ".join(f"{host} ({count})" for host, count in sorted(hosts.items())))
        if wrong:
            return {"failed": True, "msg": f"Spark's word count is wrong: {'; '.join(wrong)}"}
        show("Spark's result matches the independent count.", color=constants.COLOR_OK)
        return {"hosts": sorted(hosts), "words": sum(result["counts"].values())}
