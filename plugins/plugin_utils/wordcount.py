"""Count the words of a text without Spark, and compare the result with Spark's.

This code reads one character at a time, while examples/wordcount/wordcount.py uses a regular expression. The different method keeps the
check independent of the code under test.
"""

import unicodedata
from collections.abc import Mapping
from typing import Any

APOSTROPHE = "'"
TYPOGRAPHIC = "\u2019"


def count_words(text: str) -> dict[str, int]:
    """Return the count of each lowercased word. A word is a run of letters that may contain single apostrophes between letters.

    Combining accents are merged with the preceding letter.
    """
    counts: dict[str, int] = {}
    word = ""
    pending = False  # True after an apostrophe, which is part of the word only if a letter follows.
    for character in unicodedata.normalize("NFC", text).lower() + "\n":
        if character.isalnum() and not character.isdecimal():
            word += (APOSTROPHE if pending else "") + character
            pending = False
        elif character in (APOSTROPHE, TYPOGRAPHIC) and word and not pending:
            pending = True
        else:
            if word:
                counts[word] = counts.get(word, 0) + 1
            word, pending = "", False
    return counts


def count_lines(text: str) -> int:
    """Return the number of lines as Hadoop's LineRecordReader counts them. A line ends with LF, CR or CR LF."""
    plain = text.replace("\r\n", "\n").replace("\r", "\n")
    return plain.count("\n") + (0 if plain.endswith("\n") or not plain else 1)


def describe_count_differences(expected: Mapping[str, int], counted: Mapping[str, int], limit: int = 10) -> list[str]:
    """Return a message for each of the first ``limit`` words, in alphabetical order, whose counts differ."""
    words = sorted(word for word in {*expected, *counted} if expected.get(word, 0) != counted.get(word, 0))
    lines = [f"{word!r}: Spark counted {counted.get(word, 0)}, expected {expected.get(word, 0)}" for word in words[:limit]]
    if len(words) > limit:
        lines.append(f"and {len(words) - limit} more words")
    return lines


def most_frequent_words(counts: Mapping[str, int], number: int = 10) -> list[tuple[str, int]]:
    """Return the most frequent words, ties in alphabetical order."""
    return sorted(counts.items(), key=lambda item: (-item[1], item[0]))[:number]


def validate_spark_result(text: str, result: Mapping[str, Any]) -> list[str]:
    """Return the errors in Spark's result for the text, including a malformed result. The list is empty if the result is correct."""
    counts, lines = result.get("counts"), result.get("lines")
    if not isinstance(counts, dict):
        return ["the result has no counts"]
    if not count_words(text):
        return ["the text has no words to count; set wordcount_text to another file"]
    wrong = describe_count_differences(count_words(text), counts)
    if lines != count_lines(text):
        wrong.append(f"Spark read {lines} lines, the text has {count_lines(text)}")
    if not result.get("hosts"):
        wrong.append("the result does not list the hosts that ran tasks")
    return wrong
