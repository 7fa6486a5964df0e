import importlib.util
from collections import Counter

from hypothesis import example, given
from hypothesis import strategies as st
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.wordcount import (
    count_lines,
    count_words,
    describe_count_differences,
    most_frequent_words,
    validate_spark_result,
)

EXAMPLE = ROOT / "examples" / "wordcount"
spec = importlib.util.spec_from_file_location("wordcount_example", EXAMPLE / "wordcount.py")
assert spec and spec.loader
program = importlib.util.module_from_spec(spec)
spec.loader.exec_module(program)


def test_words() -> None:
    assert count_words("Nature's God, 'tis self-evident -- 1776 Ä_b don''t") == {
        "nature's": 1,
        "god": 1,
        "tis": 1,
        "self": 1,
        "evident": 1,
        "ä": 1,
        "b": 1,
        "don": 1,
        "t": 1,
    }


def test_unicode_letters_and_apostrophes() -> None:
    expected = {"it's": 1, "the": 1, "caf\u00e9": 2}
    text = "it\u2019s the caf\u00e9 Cafe\u0301"
    assert count_words(text) == expected == Counter(program.words(text))


@given(st.text(alphabet=st.one_of(st.sampled_from("ab'\u2019e\u0301_1 -\u0130\u00b2"), st.characters(codec="utf-8"))))
@example("a'b' 'c ''d e''f")
def test_the_program_and_the_independent_count_agree(text: str) -> None:
    line = text.replace("\n", " ")
    assert Counter(program.words(line)) == count_words(line)


def test_the_example_text() -> None:
    text = (EXAMPLE / "declaration_of_independence.txt").read_text(encoding="utf-8")
    counts = count_words(text)
    assert sum(counts.values()) > 1000
    assert most_frequent_words(counts, 3) == [("of", 78), ("the", 78), ("to", 65)]
    assert counts == Counter(word for line in text.split("\n") for word in program.words(line))


def test_lines() -> None:
    assert [count_lines(text) for text in ("", "a", "a\n", "a\r\nb", "\n\n", "a\rb")] == [0, 1, 1, 2, 2, 2]


@given(st.dictionaries(st.text(max_size=3), st.integers(1, 9)), st.dictionaries(st.text(max_size=3), st.integers(1, 9)))
def test_only_equal_counts_have_no_differences(one: dict[str, int], other: dict[str, int]) -> None:
    assert (describe_count_differences(one, other) == []) == (one == other)


def test_a_text_without_words_is_rejected() -> None:
    assert "wordcount_text" in validate_spark_result("\n", {"counts": {}, "lines": 1, "hosts": {"h": 1}})[0]


def test_errors_in_the_result_are_reported() -> None:
    good = {"counts": {"a": 2, "b": 1}, "lines": 1, "hosts": {"h": 1}}
    assert validate_spark_result("a b a\n", good) == []
    assert validate_spark_result("a b a\n", {**good, "counts": {"a": 1, "c": 1}})[0] == "'a': Spark counted 1, expected 2"
    assert "lines" in validate_spark_result("a b a\n", {**good, "lines": 2})[0]
    assert "hosts that ran tasks" in validate_spark_result("a b a\n", {**good, "hosts": {}})[0]
    assert validate_spark_result("a b a\n", {}) == ["the result has no counts"]
    assert len(describe_count_differences({str(number): 1 for number in range(50)}, {}, 3)) == 4
