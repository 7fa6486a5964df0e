"""Recognizes the files with secrets, which must stay on the client."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from ...shared import text_files

#: Matches .env, its variants such as .env.local and .env-prod, an editor's backup .env~, and direnv's .envrc.
_ENV_FILE = re.compile(r"\.env(rc)?([._~-].*)?")
#: A file such as .env.example shows the names of the variables, and has no secrets.
_TEMPLATE = re.compile(r".*[._-](example|sample|template|dist)")


def is_env_file(path: Path) -> bool:
    """Return whether a file is named like .env or .env.production. It is uploaded only if an ignore file includes it."""
    name = path.name.lower()
    return bool(_ENV_FILE.fullmatch(name)) and not _TEMPLATE.fullmatch(name) and path.is_file()


@dataclass(frozen=True, repr=False)
class SecretFiles:
    """The environment files and token files of a submission, which are never uploaded.

    They are recognized by their content, because a file can have several paths, and a build copies the file.
    """

    contents: frozenset[bytes] = frozenset()

    @classmethod
    def from_paths(cls, paths: Iterable[Path]) -> SecretFiles:
        """Read the files. Pipes and unreadable files cannot be uploaded, and a blank file would match every empty module."""
        readable = [path for path in paths if os.access(path, os.R_OK) and path.is_file()]
        contents = [text_files.read_first_bytes(path, text_files.SETTINGS_LIMIT) for path in readable]
        return cls(frozenset(content for content in contents if content.strip()))

    def is_secret_file(self, path: Path) -> bool:
        """Return whether a path is one of the files, or a copy of one. Raises OSError."""
        if not self.contents or not os.access(path, os.R_OK) or not path.is_file():
            return False
        size = path.stat().st_size
        return size in map(len, self.contents) and text_files.read_first_bytes(path, size) in self.contents


NO_SECRETS = SecretFiles()


def describe_omitted_secret_file(name: str) -> str:
    """Return the message for a file that `SecretFiles` matches."""
    return f"Left out {name}, because the file of --env-file or --token-file is never uploaded."
