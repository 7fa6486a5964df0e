"""Recognizes the files with secrets, which must stay on the client."""

from __future__ import annotations

import codecs
import os
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from ...shared import text_files

#: Matches the suffix of a backup or a stage. With another suffix, a name such as settings.env.py is usually source code.
_VARIANT = r"[._-](local|bak|backup|old|orig|save|swp|tmp|dev|development|test|stage|staging|prod|production|\d+)"
#: Matches .env, its variants such as .env.local, prod.env and prod.env.bak, an editor's backup .env~, and direnv's .envrc.
_ENV_FILE = re.compile(rf"\.env(rc)?([._~-].*)?|.+\.env({_VARIANT})*~?")
#: A file such as .env.example or example.env shows the names of the variables, and has no secrets.
_TEMPLATE = re.compile(r"(.*[._-])?(example|sample|template|dist)(\.env)?")
#: Matches the files with logins, and the default names of SSH's private keys.
_CREDENTIALS_FILE = re.compile(r"[._]netrc|\.pypirc|\.pgpass|\.git-credentials|id_(rsa|dsa|ecdsa|ed25519)(_sk)?")
#: Matches a private key of OpenSSL, OpenSSH, PGP or PuTTY, also inside YAML or JSON. A BEGIN line without a body is documentation.
_PRIVATE_KEY = re.compile(
    rb"""
    -----BEGIN\ [A-Z0-9 ]*PRIVATE\ KEY(\ BLOCK)?----- (\s|\\[rn])++
    ( (Proc-Type|Version|Comment): | [A-Za-z0-9+/]{32} | [A-Za-z0-9+/=]++ (\s|\\[rn])++ -----END )
    | ^PuTTY-User-Key-File-
    """,
    re.MULTILINE | re.VERBOSE,
)
#: A larger file is data, even if it quotes a key. A key with its chain of certificates has a few KiB.
_KEY_FILE_LIMIT = 64 * 1024


def is_env_file_name(name: str) -> bool:
    """Return whether a file name is like .env, .env.production or prod.env."""
    return bool(_ENV_FILE.fullmatch(name.lower())) and not _TEMPLATE.fullmatch(name.lower())


def looks_like_secret(path: Path) -> bool:
    """Return whether a path is an environment file, a file with logins, or a private key. Raises OSError.

    Such a file is uploaded only if an ignore file names it.
    """
    if not path.is_file():
        return False
    return is_env_file_name(path.name) or bool(_CREDENTIALS_FILE.fullmatch(path.name.lower())) or _contains_private_key(path)


def _contains_private_key(path: Path) -> bool:
    # A Python module is a part of the program, even if it embeds a key.
    if path.suffix == ".py" or path.stat().st_size > _KEY_FILE_LIMIT or not os.access(path, os.R_OK):
        return False
    content = text_files.read_first_bytes(path, _KEY_FILE_LIMIT).removeprefix(codecs.BOM_UTF8)
    return bool(_PRIVATE_KEY.search(content))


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
