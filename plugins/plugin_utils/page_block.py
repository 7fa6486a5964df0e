"""Read and replace a generated section between two marker lines of a documentation page. No I/O."""

END = "<!-- end -->"


def section_start_marker(name: str, script: str) -> str:
    """Return the marker line that opens the named section. END closes it."""
    return f"<!-- {name}: written by scripts/{script} -->\n"


def extract_section(page: str, name: str, script: str) -> str:
    """Return the current text of a section, or an empty string if the page lacks its opening marker."""
    return page.partition(section_start_marker(name, script))[2].partition(END)[0]


def replace_section(page: str, name: str, script: str, text: str) -> str:
    """Return the page with the section's text replaced. Raises ValueError if the page lacks the markers."""
    before, begin, rest = page.partition(section_start_marker(name, script))
    _old, end, after = rest.partition(END)
    if not begin or not end:
        raise ValueError(f"the page has no markers for {name}: {section_start_marker(name, script).strip()} ... {END}")
    return before + begin + text + end + after
