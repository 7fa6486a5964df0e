"""A minimal HTML parser for testing report pages."""

from __future__ import annotations

from html.parser import HTMLParser

VOID = {"meta", "link", "br"}
#: The tags that reports may use. None of them runs scripts or loads resources.
KNOWN = {
    *("html", "head", "meta", "title", "link", "style", "body", "main", "header", "section", "footer", "details", "summary"),
    *("div", "span", "p", "h1", "h2", "b", "i", "u", "small", "code", "pre", "br", "ul", "li", "dl", "dt", "dd", "a", "time"),
    *("table", "thead", "tbody", "tr", "th", "td", "svg", "rect", "path", "circle", "text"),
}


class Page(HTMLParser):
    """The text, tags and attributes of a page. Parsing fails on an unmatched closing tag."""

    def __init__(self, text: str) -> None:
        super().__init__(convert_charrefs=True)
        self.open: list[str] = []
        self.tags: list[tuple[str, dict[str, str | None]]] = []
        self.words: list[str] = []
        self.feed(text)
        self.close()
        assert self.open == [], self.open

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attrs)))
        if tag not in VOID:
            self.open.append(tag)

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attrs)))

    def handle_endtag(self, tag: str) -> None:
        assert self.open and self.open.pop() == tag, tag

    def handle_data(self, data: str) -> None:
        if "style" not in self.open:
            self.words.append(data)

    @property
    def text(self) -> str:
        return " ".join(" ".join(self.words).split())

    def count(self, tag: str, kind: str = "") -> int:
        return sum(name == tag and (not kind or kind in (attrs.get("class") or "").split()) for name, attrs in self.tags)

    def hrefs(self) -> list[str]:
        return [attrs.get("href") or "" for tag, attrs in self.tags if tag == "a"]

    def check(self) -> None:
        """Fail if the page contains active content."""
        assert {tag for tag, _attrs in self.tags} <= KNOWN
        for tag, attrs in self.tags:
            assert not [name for name in attrs if name.startswith("on") or name in ("src", "srcset", "xlink:href", "srcdoc", "action")], (
                attrs
            )
            assert tag != "link" or attrs.get("href") == "data:,"
        for href in self.hrefs():
            assert ":" not in href and not href.startswith("/"), href


HOSTILE = "</title></pre></td></svg><script>alert(1)</script><img src=x onerror=alert(1)>\" onload=\"x' onclick='y &amp;\x00\x1b[31m\u202e"
