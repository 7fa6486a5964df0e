"""Format a plain text table whose columns are as wide as their content."""

from collections.abc import Sequence


def format_table(header: Sequence[str], rows: Sequence[Sequence[str]], right: frozenset[int] = frozenset()) -> list[str]:
    """Return the lines of a table; columns whose index is in ``right`` are aligned to the right."""
    widths = [max(len(row[column]) for row in [header, *rows]) for column in range(len(header))]

    def format_row(cells: Sequence[str]) -> str:
        pairs = enumerate(zip(cells, widths, strict=True))
        padded = [cell.rjust(width) if index in right else cell.ljust(width) for index, (cell, width) in pairs]
        return "  ".join(padded).rstrip()

    return [format_row(header), format_row(["-" * width for width in widths]), *(format_row(row) for row in rows)]
