"""Decide which settings are secrets, and redact them. The roles and the daemons share this module. No I/O.

A setting is a secret if its name denotes a credential, if its value contains a credential, or if the user encrypted its value.
`is_secret` decides which files are private, so it is precise. Redaction uses the wider pattern `SECRET_NAME`, because hiding an ordinary
value does little harm.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping

REDACTED = "(redacted)"
#: Spark hides a setting in its web UIs and event logs if the pattern in this property matches the setting's name or value.
REDACTION_KEY = "spark.redaction.regex"
#: `sparkd submit --env-file` adds this pattern to that property.
ENV_FILE_PATTERN = r"spark\.executorEnv\."

#: Matches the keys that Spark redacts (spark.redaction.regex), except keys that name a file. Prefer is_secret, which is more precise.
SECRET_KEY = re.compile(r"(?i)secret(?!File$)|password|token|access[.]?key")

_KEY_KINDS = (
    "access|account|api|app|application|auth|client|encryption|hmac|licen[cs]e|master|openai|private|secret|shared|signing|sse|storage"
    "|subscription"
)
#: Matches a word such as "password" in a setting's name, after `_split_name_into_words` has split the name. The word may be the end of a
#: longer word, as in PGPASSWORD.
_TERM = re.compile(
    r"(?:passwords?|passwd|passphrase|secrets?|token|\bcredentials?|(?<= )pwd|\bpass$|\bpw$|\bpat$|\bsas|\bdigest$|\bauthorization$"
    rf"|\buser info$|\b(?:{_KEY_KINDS}) ?key|apikey|accesskey|secretkey|\bkey base 64)\b"
)
#: If one of these words follows a word such as "password" in a name, the setting only describes a credential and does not contain it.
_DESCRIPTIONS = frozenset(
    """
    algorithm alias arn attempts binding bits buffer cache class classname cmd command count dir directory disable disabled duration
    enable enabled endpoint expiration expiry factory fallback file filename files format helper identifier impl interval kind length
    lifetime limit location manager max mechanism method min mode ms name path paths period policy port protocol provider providers ratio
    ref regex region renew renewal renewer required retries retry scope seconds size timeout ttl type uri url user username validity
    version wait
    """.split()  # noqa: SIM905 - A list literal would need one line per word.
)
#: Matches the storage account's host name at the end of an Azure setting's name. It is removed before the search for credential words.
_AZURE_ACCOUNT = re.compile(r"(?i)(?:(?<=\.sas)\.[\w$-]+)?\.[\w-]+\.(?:dfs|blob)\.(?:core|fabric)\.[\w.]+$")
_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+")

#: Matches values that are never a credential, whatever the setting's name: a boolean, a Kerberos mode, a Java class, or a reference to a
#: variable.
_HARMLESS = re.compile(r"(?i:true|false)|keytab|ccache|(?:com|io|net|org|software)(?:\.[a-z]\w*)+\.[A-Z][\w$]*|\$\{[\w.:-]+\}")
#: A setting whose name has one of these terms may hold the path of a credential file. Such a path is not a secret.
_FILE_TERMS = ("credential", "credentials", "private key", "client key")
_PATH = re.compile(r"(?:file:/*)?(?:/[\w.@-]+)+")

#: Matches credentials that are recognizable by their format: a private key, a URL or Oracle login, an Azure signature, or a webhook.
_EMBEDDED = re.compile(
    r"(-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*)|://[^\s/:@]*:(?!\$)([^\s/;?]+)@|jdbc:oracle:\w+:\w+/([^\s@]+)@|(?:^|[?&])sig=([^\s&]+)"
    r"|hooks\.slack\.com/services/(\S+)|https?://([\w-]{20,})@"
)
#: Matches the start of an assignment in a JDBC URL, a JAAS string, Java options, JSON or a shell line. The value may contain another one.
_ASSIGNMENT = re.compile(r"""(?<![\w.-])(?:-D)?([\w.-]+)(?:\s*=\s*|["']\s*:\s*)\\?""")
_VALUE = re.compile(r""""[^"]*"|'[^']*'|[^\s;&]+""")
_EXPANSION = re.compile(r""""?(?:\$[({A-Z_]|`)""")

_WORD_START, _WORD_END = r"(?-i:(?<![A-Za-z])|(?<=[a-z])(?=[A-Z])|(?=[A-Z][a-z]))", r"(?-i:(?![a-z]))"
_EQUALS = r"""(?:\s*=|["']\s*:)"""
#: Finds the terms of `_TERM` in a name that has not been split into words. Python and Java both accept this syntax. Short terms such as
#: "pat" are also names of users and hosts, so they count only in a longer name or in an assignment.
SECRET_NAME = re.compile(
    r"(?i:secret|passw(?:or)?d|passphrase|pwd|token|credential|authorization|signature|(?:access|api)[._-]?key|key[._-]?base[._-]?64"
    rf"|{_WORD_START}(?:(?:(?:{_KEY_KINDS})[._-]?key|user[._-]?info){_WORD_END}"
    rf"|(?:(?<=[\w.-])|(?=[\w.-]{{2,99}}{_EQUALS}))(?:sas{_WORD_END}|(?:pass|pw|pat|digest)(?![\w.-]))))"
)
#: The rule as a Java pattern. It has no capturing groups, which would renumber the groups of a user's pattern. It has no ://, because a
#: URL with a login would make the pattern itself a secret.
_SPARK_PATTERN = re.sub(r"\((?!\?)", "(?:", rf"{SECRET_NAME.pattern}|{_EMBEDDED.pattern}|://[^\s?,]{{0,2000}}\?").replace("://", ":/{2}")
_SECRET_ASSIGNMENT = re.compile(rf"""({SECRET_NAME.pattern}[\w.-]{{0,200}}{_EQUALS}\s*)\\?(?:"[^"]*"?|'[^']*'?|\S+)""")
#: Matches a URL's login. The second alternative is a password with an unescaped / or ?.
_LOGIN = re.compile(r"(?<=://)(?:[^\s/?]*|[^\s/:@\[]*:(?!\d+\b)[^\s@]{0,200})@")
_URL = re.compile(r"(?P<scheme>[A-Za-z][\w+.-]*://)?(?P<authority>[^/?#]*)(?P<rest>.*)", re.DOTALL)


class Secret(str):
    """Text that the user has encrypted with Ansible Vault, or that contains such text."""

    __slots__ = ()


def is_secret(key: str, value: object = "") -> bool:
    """Return whether a setting must be hidden from other users and from output.

    ``key`` is a property, an environment variable or an Ansible variable. For text without a name, such as a shell line, it may be empty.
    Without a value, only the name decides.
    """
    return next(find_secrets(key, value), None) is not None


def find_secrets(key: str, value: object) -> Iterator[str]:
    """Yield the secret texts of a setting. Lists and mappings are searched recursively."""
    if isinstance(value, Mapping):
        for name, below in value.items():
            yield from find_secrets(f"{key}.{name}", below)
    elif isinstance(value, list | tuple):
        for below in value:
            yield from find_secrets(key, below)
    elif value is not None:
        text = str(value)
        if isinstance(value, Secret) or ("=" not in key and _is_credential(key, text)):
            yield text
        yield from _find_embedded_credentials(text)
        yield from _find_embedded_credentials(key)


def is_common_non_secret_value(text: str) -> bool:
    """Return whether text is too common to be a credential: a boolean, a Java class, a reference, or a small number with a unit."""
    return bool(_HARMLESS.fullmatch(text) or re.fullmatch(r"(?i)\d{1,4}(?:\.\d{1,2})?(?:[kmgt]b?|m?s|min|[hd])?", text))


def is_redacted_name(name: str) -> bool:
    """Return whether the value of a setting or a command-line option with this name is hidden in output."""
    return bool(SECRET_NAME.search(f"{name}="))


def build_redaction_pattern(properties: Mapping[str, str], *others: str | None) -> str:
    """Return the value of spark.redaction.regex that hides all secrets, including those of `properties` that have ordinary names.

    A pattern in `properties` and the `others` stay effective. They come last, so that their flags do not apply to the rule.
    """
    names: list[str] = []
    for key, value in properties.items():
        name = re.sub(r"^spark\.(?:hadoop\.|(?=hive\.))", "", key)  # Spark also lists Hadoop's and Hive's properties without the prefix.
        if key != REDACTION_KEY and is_secret(key, value) and not any(re.search(_SPARK_PATTERN, text) for text in (name, value)):
            names.append(name)
        if isinstance(value, Secret) and key.endswith("JavaOptions"):
            names += re.findall(r"-D([\w.-]+)=", value)
    own = [re.escape(name) + r"(?![\w.-])" for name in names]
    given = [(text or "").removeprefix(f"{_SPARK_PATTERN}|") for text in (*others, properties.get(REDACTION_KEY))]
    pattern = "|".join(dict.fromkeys(filter(None, (_SPARK_PATTERN, *own, *given))))
    return Secret(pattern) if isinstance(properties.get(REDACTION_KEY), Secret) else pattern


def matches_redaction_pattern(pattern: str, key: str, value: str) -> bool:
    """Return whether a trusted value of spark.redaction.regex hides a property.

    If Python does not support the pattern's syntax, a property is hidden if it contains any word of the pattern.
    """
    if not pattern:
        return False
    try:
        # Python accepts a flag only at the start of the whole pattern.
        expression = re.compile(pattern.replace("(?i)", ""), re.IGNORECASE)
    except re.error:
        return any(word in f"{key}={value}".lower() for word in _custom_pattern_words(pattern))
    return bool(expression.search(key) or expression.search(value))


def _custom_pattern_words(pattern: str, limit: int | None = None) -> set[str]:
    """Return the words in the first `limit` characters that a user has added to the redaction pattern."""
    added = pattern.removeprefix(_SPARK_PATTERN)[:limit]
    return set(re.findall(r"\w{3,}", re.sub(r"\\.", " ", added).lower())) - {"spark"}


def redact_urls(text: str, mask: str = REDACTED) -> str:
    """Hide the login and the query string of each URL in a text."""

    def mask_query(url: re.Match[str]) -> str:
        address, _, query = url[0].partition("?")
        return f"{address}?{mask}" if query else url[0]

    return re.sub(r"://\S+", mask_query, _LOGIN.sub(f"{mask}@", text))


def redact(text: str, mask: str = REDACTED) -> str:
    """Hide the credentials in a text, and the login and the query string of each URL."""
    text = _SECRET_ASSIGNMENT.sub(rf"\g<1>{mask}", redact_urls(text, mask))
    return _EMBEDDED.sub(lambda match: match[0].replace(match[match.lastindex or 0], mask), text)


def redact_arguments(arguments: Iterable[str]) -> tuple[str, ...]:
    """Redact a command line. A secret can be inside an argument, or follow an option such as --password."""
    shown: list[str] = []
    hide_next = False
    for given in arguments:
        name, equals, _ = given.partition("=")
        is_named = bool(re.fullmatch(r"\S+", name)) and "://" not in name and is_redacted_name(name)
        if hide_next and not given.startswith("-"):
            shown.append(REDACTED)
        else:
            shown.append(f"{name}={REDACTED}" if is_named and equals else redact(given))
        hide_next = is_named and not equals and given.startswith("-")
    return tuple(shown)


def redact_settings(properties: Mapping[str, str], limit: int = 3000) -> tuple[str, ...]:
    """Return redacted KEY=VALUE lines of about `limit` characters in total, in the order of the keys.

    A user's spark.redaction.regex is not run, because it could backtrack for hours. A line is redacted if it has any word of that pattern.
    """
    words = _custom_pattern_words(properties.get(REDACTION_KEY, ""), limit)
    lines: list[str] = []
    for key in sorted(properties.keys() - {REDACTION_KEY}):
        if limit <= 0:
            return (*lines, "…")
        (line,) = truncate_arguments([f"{key}={properties[key]}"], 300)
        limit -= len(line)
        hidden = is_redacted_name(key[:300]) or any(word in line.lower() for word in words)
        lines.append(redact(f"{key[:300]}={REDACTED}" if hidden else line))
    return tuple(lines)


def truncate_arguments(arguments: Iterable[str], limit: int) -> Iterator[str]:
    """Yield the arguments up to `limit` characters in total. Truncating first keeps the redaction of a huge command line fast."""
    left = limit
    for argument in arguments:
        if len(argument) > left:
            # A URL that is cut before its @ would show the password, so remove an incomplete authority.
            yield re.sub(r"(?<=://)[^/@\s]+\Z", "", argument[: max(left, 0)]) + "…"
            return
        yield argument
        left -= len(argument) + 1


def split_url(url: str) -> tuple[str, ...]:
    """Return a URL's scheme with ://, its authority and the rest. Unlike urlsplit, this accepts any text."""
    match = _URL.fullmatch(url.strip())
    return match.groups("") if match else ("", "", url)


def strip_url_secrets(url: str) -> str:
    """Return the URL without its login and without its query, which may contain a token."""
    scheme, authority, rest = split_url(url)
    if "@" in rest and re.search(r"[:@]", authority):
        # An unescaped slash in a password makes part of the password look like the URL's path. Hide everything before the last @.
        # If that @ follows a ?, the text after it may be a part of the query.
        before, _, after = rest.rpartition("@")
        authority, rest = "", "***" if "?" in before else f"***@{after}"
    return f"{scheme}{authority.rpartition('@')[2]}{rest.partition('?')[0]}"


def redact_job_name(name: str) -> str:
    """Return the name of a driver or an application without a URL's secrets. Clients derive names such as job.py?sig=... from URLs."""
    return re.sub(r"(?i)(\.(?:py|jar|r|zip))\?\S+", r"\1", redact_urls(name)) if "?" in name or "@" in name else name


def _split_name_into_words(key: str) -> str:
    """Return the words of a name in lower case, separated by spaces."""
    return " ".join(_WORD.findall(_AZURE_ACCOUNT.sub("", key))).lower()


def _is_credential(key: str, text: str) -> bool:
    """Return whether the name `key` denotes a credential, and `text` is not a harmless value such as a boolean or a key file's path."""
    words = _split_name_into_words(key)
    terms = list(_TERM.finditer(words))
    if not terms or _HARMLESS.fullmatch(text.strip()):
        return False
    if terms[-1][0] in _FILE_TERMS and _PATH.fullmatch(text):
        return False
    return _DESCRIPTIONS.isdisjoint(words[terms[-1].end() :].split())


def _find_embedded_credentials(text: str) -> Iterator[str]:
    """Yield the credentials inside a longer text."""
    for match in _EMBEDDED.finditer(text):
        yield "".join(filter(None, match.groups()))
    for match in _ASSIGNMENT.finditer(text):
        # ODBC and JDBC drivers use PWD for the password, whereas the environment variable PWD is a directory.
        name = "password" if match[1].lower() == "pwd" else match[1]
        # Check the name first, because each value of a comma-separated list reaches to the end of the text.
        if _is_credential(name, "") and not _EXPANSION.match(text, match.end()) and (quoted := _VALUE.match(text, match.end())):
            value = quoted[0].strip("\"'\\")
            if value and _is_credential(name, value):
                yield value
