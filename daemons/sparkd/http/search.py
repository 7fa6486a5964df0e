"""Matches the words of a search in any order, without regard to case or accents. No I/O."""

from __future__ import annotations

import functools
import re
import unicodedata
from collections.abc import Iterable

#: The blocks of combining diacritical marks. Other combining marks, such as the vowels of Indic scripts, are significant.
_ACCENTS = re.compile("[\u0300-\u036f\u1ab0-\u1aff\u1dc0-\u1dff\ufe20-\ufe2f]")
#: Unicode does not decompose these letters into a base letter and an accent.
_BASE_LETTERS = {"ø": "o", "ł": "l", "đ": "d", "\N{LATIN SMALL LETTER DOTLESS I}": "i"}
#: Commas and quotes separate the words of a query. A phone's keyboard types typographic quotes.
_PUNCTUATION = re.compile("[,\"'`\u2018-\u201f\u00ab\u00bb]")


def contains_name(wanted: str, names: Iterable[str]) -> bool:
    """Return whether one of the names equals `wanted`, without regard to case."""
    return wanted.casefold() in map(str.casefold, names)


def contains_all_words(query: str, text: str) -> bool:
    """Return whether a text contains every word of a query. A query without words matches every text."""
    folded = _fold_case_and_accents(text)
    return all(map(folded.__contains__, _split_query_words(query)))


@functools.lru_cache(maxsize=8)
def _split_query_words(query: str) -> frozenset[str]:
    return frozenset(_PUNCTUATION.sub(" ", _fold_case_and_accents(query)).split())


def _fold_case_and_accents(text: str) -> str:
    if text.isascii():
        return text.lower()
    folded = _ACCENTS.sub("", unicodedata.normalize("NFKD", text).casefold())
    for letter, base in _BASE_LETTERS.items():
        folded = folded.replace(letter, base)
    return folded
