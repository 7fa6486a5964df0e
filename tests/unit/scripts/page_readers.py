"""Finds the pages of the manual that a test or a script may read, without running it.

The search errs on the safe side: a file that only names a page counts as a reader of that page.
"""

import ast
import re
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

#: This value stands for all pages, if the source does not show which pages a file reads.
EVERY_PAGE = "every page"
#: These expressions list or copy the whole checkout.
WHOLE_CHECKOUT = re.compile(r"""ls-files.*\bROOT|(copytree|walk)\(ROOT[,)]|\bROOT\.(iterdir\(|walk\(|rglob\(|glob\(['"]\*)""")
SCRIPT_NAME = re.compile(r"""(?:\bscript\(['"]|['"]scripts/)([\w-]+)['"]""")
#: Most importers of tests/support/data_servers.py need only its servers, so its page counts only for the users of these functions.
RECIPE_FUNCTIONS = {"block", "recipes"}


@dataclass(frozen=True)
class References:
    """The pages, and the helper modules and scripts, that one file names."""

    pages: set[str]
    dependencies: set[Path]


class PageReaders:
    """The Python files of a checkout, and the pages that they read directly or through helper modules and scripts."""

    def __init__(self, root: Path, pages: set[str]):
        self._root = root
        self._pages = pages
        self._page_directories = {str(PurePosixPath(page).parent) for page in pages}
        self._references: dict[Path, References] = {}
        # Test directories are on sys.path, so an import can refer to a helper of that name in any directory.
        self._helpers_by_name: dict[str, set[Path]] = defaultdict(set)
        for path in root.glob("tests/**/*.py"):
            if not path.name.startswith("test_"):
                name = path.parent.name if path.stem in ("__init__", "conftest") else path.stem
                self._helpers_by_name[name].add(path)

    def pages_read_by(self, path: Path) -> set[str]:
        """Return the pages that a file or its dependencies may read."""
        return {page for file in self.with_dependencies(path) for page in self.pages_named_in(file)}

    def pages_named_in(self, path: Path) -> set[str]:
        """Return the pages that a file itself may read."""
        return self._find_references(path).pages

    def with_dependencies(self, path: Path) -> set[Path]:
        """Return a file, its conftest.py files, and all helper modules and scripts that they use."""
        conftests = [self._root / directory / "conftest.py" for directory in path.relative_to(self._root).parents]
        pending = [path, *filter(Path.exists, conftests)]
        files = set()
        while pending:
            file = pending.pop()
            if file not in files:
                files.add(file)
                pending += self._find_references(file).dependencies
        return files

    def _find_references(self, path: Path) -> References:
        if path not in self._references:
            self._references[path] = self._parse(path)
        return self._references[path]

    def _parse(self, path: Path) -> References:
        source = path.read_text()
        tree = ast.parse(source)
        if path.name == "data_servers.py":
            tree.body = [node for node in tree.body if getattr(node, "name", "") not in RECIPE_FUNCTIONS]
        nodes = list(ast.walk(tree))
        imported = find_imported_names(nodes)

        pages = {page for word in find_words_in_strings(nodes) for page in self._pages_named_by(word)}
        if WHOLE_CHECKOUT.search(source):
            pages.add(EVERY_PAGE)
        attributes = {node.attr for node in nodes if isinstance(node, ast.Attribute)}
        if "data_servers" in imported and RECIPE_FUNCTIONS & (imported | attributes):
            pages.add("docs/data.md")

        helpers = {helper for name in imported for helper in self._helpers_by_name[name]}
        scripts = [self._root / "scripts" / name for name in SCRIPT_NAME.findall(source)]
        return References(pages, helpers | set(filter(is_python_file, scripts)))

    def _pages_named_by(self, word: str) -> set[str]:
        name = word.lstrip("./").rstrip("/")
        for page in (name, f"docs/{name}"):
            if page in self._pages:
                return {page}
        is_bare_suffix = word == ".md"
        is_pattern = "*" in name and (name.endswith(".md") or name.startswith("docs/"))
        return {EVERY_PAGE} if is_bare_suffix or is_pattern or name in self._page_directories else set()


def is_python_file(path: Path) -> bool:
    return path.is_file() and (path.suffix == ".py" or path.read_bytes().startswith(b"#!/usr/bin/env python"))


def find_imported_names(nodes: list[ast.AST]) -> set[str]:
    """Return each component of the names in a module's import statements."""
    names = set()
    for node in nodes:
        if isinstance(node, ast.alias):
            names.update(node.name.split("."))
        elif isinstance(node, ast.ImportFrom) and node.module:
            names.update(node.module.split("."))
    return names


def find_words_in_strings(nodes: list[ast.AST]) -> set[str]:
    """Return the words of a module's string literals, except docstrings."""
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    words = set()
    for node in nodes:
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings:
            words.update(node.value.split())
    return words
