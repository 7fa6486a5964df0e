"""Split text into words, with quoting rules that can be configured to match Java, Spark's launcher or Spark's REST server."""

from __future__ import annotations

from collections.abc import Callable, Iterator


def read_escaped_character(letters: Iterator[str]) -> str:
    """Return the character after a backslash unchanged. This is the default escape handler."""
    return next(letters, "")


def split_quoted_words(
    text: str,
    escaping: tuple[str, ...],
    escaped: Callable[[Iterator[str]], str] = read_escaped_character,
    blank: Callable[[str], bool] = str.isspace,
    comments: bool = False,
    closed: bool = False,
) -> list[str]:
    """Split `text` at whitespace outside single or double quotes. If `closed` is true, an unclosed quote raises ValueError.

    `escaping` lists the quote characters within which a backslash escapes, and "" stands for unquoted text. `escaped` reads the characters
    after a backslash. If `comments` is true, a word that begins with # starts a comment that extends to the end of the line.
    """
    found: list[str] = []
    word: list[str] | None = None
    quote = ""
    letters = iter(text)
    for letter in letters:
        if letter == "\\" and quote in escaping:
            letter = escaped(letters)
        elif quote and letter == quote:
            quote = letter = ""
        elif not quote and letter in "'\"":
            quote, letter = letter, ""
        elif not quote and comments and letter == "#" and word is None:
            while next(letters, "\n") != "\n":
                pass
            continue
        elif not quote and blank(letter):
            if word is not None:
                found.append("".join(word))
            word = None
            continue
        word = [] if word is None else word
        word.append(letter)
    if quote and closed:
        raise ValueError("a quote is not closed")
    return found if word is None else [*found, "".join(word)]
