"""Parsing values in Spark's syntax, and the errors for invalid values."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sparkd.config import values as v
from sparkd.shared import byte_sizes


@pytest.mark.parametrize(
    ("text", "unit", "expected"),
    [
        *[("60", "s", 60.0), ("60s", "ms", 60.0), ("2min", "s", 120.0), ("2m", "s", 120.0), ("500ms", "s", 0.5), ("10", "ms", 0.01)],
        *[("1h", "s", 3600.0), ("1D", "s", 86400.0), (" 5S ", "s", 5.0), ("7us", "s", 7e-6), ("-1s", "s", -1.0)],
    ],
)
def test_valid_durations(text: str, unit: str, expected: float) -> None:
    assert v.parse_duration_s(text, unit) == pytest.approx(expected)


@pytest.mark.parametrize("text", ["", "s", "1.5s", "60x", "1 s", "2 min", "0x10", "\u0661s"])
def test_invalid_durations(text: str) -> None:
    with pytest.raises(ValueError, match="60s or 2min"):
        v.parse_duration_s(text)


@pytest.mark.parametrize(
    ("text", "expected"),
    [("0", 0), ("512m", 512 << 20), ("2g", 2 << 30), ("2GB", 2 << 30), ("1t", 1 << 40), ("3kb", 3072), ("7b", 7), ("1p", 1 << 50)],
)
def test_valid_sizes(text: str, expected: int) -> None:
    assert byte_sizes.parse_size(text) == expected


@pytest.mark.parametrize("text", ["", "-1m", "1.5g", "1x", "1 g"])
def test_invalid_sizes(text: str) -> None:
    with pytest.raises(ValueError, match="512m or 2g"):
        byte_sizes.parse_size(text)


@pytest.mark.parametrize("text", ["2", "1024", "1000000"])
def test_memory_without_a_unit_is_bytes_and_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="give the unit"):
        v.parse_memory_mb(text)


def test_booleans() -> None:
    assert [v.parse_boolean(text) for text in ("true", "FALSE", " True ")] == [True, False, True]
    with pytest.raises(ValueError, match="true or false"):
        v.parse_boolean("yes")


@given(st.integers(-(10**13), 10**13))
def test_integers_must_be_in_range(number: int) -> None:
    parse = v.IntegerRange(-1, 65535)
    if -1 <= number <= 65535:
        assert parse(str(number)) == number
    else:
        with pytest.raises(ValueError, match="from -1 to 65535"):
            parse(str(number))


@pytest.mark.parametrize(
    ("fields", "text", "good"),
    [
        ("sd", "driver-%s-%04d", True),
        ("sd", "app.%s_%d", True),
        ("ssd", "worker-%s-%s-%d", True),
        ("sd", "driver-%s", False),
        ("sd", "driver-%d-%s", False),
        ("sd", "a/%s-%d", False),
        ("sd", "%s-%d-%n", False),
        ("sd", "%s %d", False),
    ],
)
def test_id_patterns(fields: str, text: str, good: bool) -> None:
    if good:
        assert v.Pattern(fields)(text) == text
    else:
        with pytest.raises(ValueError, match="in this order"):
            v.Pattern(fields)(text)


def test_master_urls() -> None:
    assert v.parse_master_url("spark://h1:7077,h2:7078, h1:7077") == (("h1", 7077), ("h2", 7078))
    assert v.parse_master_url("spark://[::1]:7077") == (("::1", 7077),)
    for wrong in ("h1:7077", "spark://h1", "spark://", "spark://h1:7077,", "spark://h1:70777", "spark://h 1:7077"):
        with pytest.raises(ValueError, match="spark://"):
            v.parse_master_url(wrong)


def test_web_urls() -> None:
    assert v.parse_web_url("http://h1:18080/") == "http://h1:18080"
    assert v.parse_web_url("h1:18080") == "http://h1:18080"
    assert v.parse_web_url("https://example.org/spark/history") == "https://example.org/spark/history"
    for wrong in ("", "ftp://h1", "javascript:alert(1)", "http://h1/?a=b", "http://h1/ x", 'http://h1/"'):
        with pytest.raises(ValueError, match="a URL like"):
            v.parse_web_url(wrong)


def test_token_keys() -> None:
    assert v.parse_token_key("A" * 43) == bytes(32)
    for wrong in ("A" * 42, "not base64!" * 9, "", "A" * 45):
        with pytest.raises(ValueError, match="Base64URL"):
            v.parse_token_key(wrong)


@given(st.text(max_size=40))
def test_any_text_is_parsed_or_raises_value_error(text: str) -> None:
    parsers: tuple[Callable[[str], object], ...] = (
        *(
            v.parse_duration_s,
            byte_sizes.parse_size,
            v.parse_memory_mb,
            v.parse_boolean,
            v.IntegerRange(),
            v.port,
            v.Choice(("A", "B")),
            v.Seconds(1.0),
            v.Pattern("sd"),
        ),
        *(v.parse_regexes, v.parse_comma_list, v.parse_single_line, v.parse_token_key, v.parse_master_url, v.parse_web_url, v.parse_host),
    )
    for parse in parsers:
        try:
            parse(text)
        except ValueError as refusal:
            assert str(refusal)
    v.parse_endpoint(text, 1)
