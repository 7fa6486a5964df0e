"""Finds the files with which a project keeps an otherwise empty output directory in git."""

from __future__ import annotations

from pathlib import Path

NAMES = (".gitkeep", ".keep", ".gitignore")


def is_placeholder(path: Path) -> bool:
    """Return whether a path is a regular file with the name of a placeholder."""
    return path.name in NAMES and path.is_file() and not path.is_symlink()


def find_placeholders(directory: Path) -> list[Path]:
    """Return the placeholders in a directory and its subdirectories."""
    return sorted(filter(is_placeholder, directory.rglob(".*")))
