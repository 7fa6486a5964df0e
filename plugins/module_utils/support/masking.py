"""Find the secrets in a host's files, and mask secrets in the texts of a support archive. No I/O."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from urllib.parse import quote

from ..formatting import replace_control_characters
from ..install.settings.spark_secrets import parse_secret_xml_properties
from ..services.excerpt import MASK, SHORT_SECRET, find_secrets_in_config, mask_secrets
from ..sparkd.shared import secret_keys

#: Longer lines are truncated, which limits the time that the patterns need.
MAX_LINE_LENGTH = 2000

_CERTIFICATE = re.compile(r"(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----")
_PRIVATE_KEY = re.compile(r"(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*PRIVATE KEY-----|\Z)")
#: Matches an option and its value on a logged command line, in which each word may be quoted.
_OPTION = re.compile(r"""((?<![\w-])--?([\w.-]+)["']?,? +)("[^"]*"|'[^']*'|[^\s-]\S*)""")
#: Matches the secrets that consist of several words: an HTTP Authorization header, and a quoted assignment such as systemd's Environment.
_HEADER = re.compile(r"(?i)(authorization: ).*")
_QUOTED = re.compile(r"""((["'])([\w.-]+)=)(?!["'\\])(?:\\.|(?!\2)[^\\])*""")


def find_secrets_in_file(name: str, text: str, private: bool) -> set[str]:
    """Return the secrets in a configuration file. In a `private` file, a single line and every long word are secrets."""
    if (private and name != "expiry.json") or name.endswith(".token"):  # expiry.json only lists the certificates' paths.
        text = _CERTIFICATE.sub("", text).strip()
        return {*re.findall(r"[\w$./+=-]{20,}", text), *([] if "\n" in text else [text])} - {""}
    if name.endswith(".xml"):
        return {secret for key, value in parse_secret_xml_properties(text).items() for secret in secret_keys.find_secrets(key, str(value))}
    return find_secrets_in_config(text)


def mask_private_values(text: str, public: str) -> str:
    """Mask the value of each line that is missing from `public`, the copy of the properties file for unprivileged users."""
    shown = set(public.split("\n"))
    return "\n".join(line if line in shown else re.sub(r"[ =].*", f" {MASK}", line) for line in text.split("\n"))


class Masker:
    """Masks the known secrets, also in escaped form, and every value whose name or format denotes a secret."""

    def __init__(self, known: Iterable[str]) -> None:
        parts = {part.strip() for secret in known for part in secret.splitlines()}
        parts -= {part for part in parts if part.startswith("-----") or not re.search(r"\w", part)}
        forms = {form for part in parts for form in (part, json.dumps(part)[1:-1], part.replace("\\", "\\\\"), quote(part, safe=""))}
        self._known = sorted(forms, key=len, reverse=True)

    def mask_known_secrets(self, text: str) -> str:
        """Mask only the known secrets. A short secret is masked only as a complete word."""
        for secret in self._known:
            if secret in text:
                text = re.sub(re.escape(secret) if len(secret) >= SHORT_SECRET else rf"(?<!\w){re.escape(secret)}(?!\w)", MASK, text)
        return text

    def mask_text(self, text: str) -> str:
        """Mask a text. The known secrets come first, because they would not match after a part of them was masked or truncated."""
        return "\n".join(map(_mask_line, self.mask_known_secrets(_PRIVATE_KEY.sub(MASK, text)).split("\n")))

    def mask_json_data(self, value: object) -> object:
        """Mask every string in JSON data."""
        if isinstance(value, dict):
            return {key: self.mask_json_data(below) for key, below in value.items()}
        if isinstance(value, list):
            return [self.mask_json_data(below) for below in value]
        return self.mask_text(value) if isinstance(value, str) else value


def _mask_line(line: str) -> str:
    line = "".join(secret_keys.truncate_arguments([line], MAX_LINE_LENGTH))
    line = _OPTION.sub(lambda match: match[1] + MASK if secret_keys.is_redacted_name(match[2]) else match[0], line)
    line = _QUOTED.sub(
        lambda match: match[1] + MASK if secret_keys.is_redacted_name(match[3]) else match[0], _HEADER.sub(rf"\1{MASK}", line)
    )
    return replace_control_characters(secret_keys.redact(mask_secrets(line, ()), MASK))
