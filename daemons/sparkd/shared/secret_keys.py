"""Decide which settings are secrets, and redact them. The roles and the daemons share this module. No I/O.

A setting is a secret if its name denotes a credential, if its value contains a credential, or if the user encrypted its value.
`is_secret` decides which files are private, so it is precise. Redaction uses the wider pattern `SECRET_NAME`, because hiding an ordinary
value does little harm.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping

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
_SCHEME = r"(?:(?i:Basic|Bearer|Token) +)?"
_SECRET_ASSIGNMENT = re.compile(rf"""({SECRET_NAME.pattern}[\w.-]{{0,200}}{_EQUALS}\s*)\\?(?:"[^"]*"?|'[^']*'?|{_SCHEME}\S+)""")
#: Matches one word of a shell line with its quotes. The word may start with the scheme of an Authorization header.
_SHELL_WORD = re.compile(rf"""{_SCHEME}(?:\\"[^"]*"?|"(?:\\.|[^"\\])*+"?|'[^']*'?|\\.|[^\s;&|<>'"])++""", re.DOTALL)
#: Matches what separates an option from its value in a shell line or in a printed list of arguments.
_BEFORE_VALUE = r"""(?:["'],\s*+|["']?(?:[ \t]|\\\n)++)"""
_OPTION = re.compile(rf"(?<![\w.-])--?(?P<name>\w[\w.-]{{0,200}}+){_BEFORE_VALUE}(?!-)")
#: The options that take a credential, although `_TERM` does not match their names.
_OTHER_SECRET_OPTIONS = ("--pwd", "--cookie", "--oauth2-bearer")
#: An option such as --no-password or --password-stdin takes no value.
_FLAG_NAME = re.compile(r"^(?:no|ask|skip|use|with|without)-|-(?:stdin|prompt)$")
#: The options whose value can be `user:password`. The last alternative is -u, which can follow curl's other short options.
_LOGIN_OPTION = r"--(?:user|proxy-user|auth|basic-auth)|-[fikLsSv]{0,6}[uU]"
#: Matches the start of `user:password`, whose user can be empty. A URL, numeric ids such as 1000:1000 and job.py:main do not match.
_LOGIN_USER = r"""(?!jdbc:|\d*:\d+(?![^\s"'])|[\w./-]{1,200}\.py:)(?:[\w${}][\w.@+${}\\/-]{0,200}+)?["']?:(?!//)"""
#: Matches that start in a shell line. Outside single quotes, a password that is a reference to a variable does not match.
_LOGIN_START = rf"""(?:'{_LOGIN_USER}|(?:\\?")?{_LOGIN_USER}(?!"?\$[({{A-Z_]))"""
_BEFORE_LOGIN = re.compile(
    rf"""(?P<quote>["'])?(?<![\w.-])(?:{_LOGIN_OPTION})(?:{_BEFORE_VALUE}|(?P<joined>=|(?<=-[uU])))(?={_LOGIN_START})"""
)
#: Matches the option in an argument such as --user=ada:password.
_JOINED_LOGIN = re.compile(rf"(?:{_LOGIN_OPTION})(?:=|(?<=-[uU]))(?={_LOGIN_USER})")
#: Matches a name in SQL's OPTIONS (name 'value', ...).
_SQL_OPTION = re.compile(r"""[(,]\s*+["'`]?(?P<name>\w[\w.-]{0,200}+)["'`]?\s++(?=\\?["'])""")
_SQL_STRING = re.compile(r"""\\"[^"]*"?|(?:"(?:\\.|[^"\\])*+"?|'(?:\\.|[^'\\])*+'?)++""", re.DOTALL)
#: Matches `Name:` at the start of a line, after a quote, or after the option for a header. Elsewhere, such text is part of a sentence.
_HEADER = re.compile(
    r"""(?:^[ \t<>]*+|(?P<quote>["'])|(?P<option>-H[ \t]*+|--header[= \t]++))(?P<name>\w[\w-]{0,200}+):(?!//)(?P<space>[ \t]*+)""",
    re.MULTILINE,
)
_REST_OF_LINE = re.compile(r".+")
_REST_OF_QUOTE = {"'": re.compile(r"[^']+"), '"': re.compile(r'(?:\\.|[^"\\])++', re.DOTALL)}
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
    # These come first, because masking the first line of a private key would leave the other lines unrecognizable.
    text = _EMBEDDED.sub(lambda match: match[0].replace(match[match.lastindex or 0], mask), redact_urls(text, mask))
    if text.isalnum():  # The other forms have a separator, and a command line can have thousands of plain words.
        return text
    text = _mask_values(text, _HEADER, _match_secret_header_value, mask)
    text = _mask_values(text, _OPTION, _match_secret_option_value, mask)
    text = _mask_values(text, _BEFORE_LOGIN, _match_login, mask)
    text = _mask_values(text, _SQL_OPTION, _match_secret_sql_value, mask)
    return _SECRET_ASSIGNMENT.sub(rf"\g<1>{mask}", text)


def _mask_values(text: str, prefix: re.Pattern[str], match_value: Callable[[re.Match[str]], re.Match[str] | None], mask: str) -> str:
    """Replace the value that `match_value` finds after each match of `prefix`. A value is not searched again, so the time is linear."""
    parts: list[str] = []
    copied = position = 0
    while match := prefix.search(text, position):
        position = match.end()
        if value := match_value(match):
            parts += [text[copied:position], mask]
            copied = position = value.end()
    return "".join([*parts, text[copied:]])


def _match_login(option: re.Match[str]) -> re.Match[str] | None:
    """Return the `user:password` that follows an option. One pair of quotes can enclose both."""
    shares_quotes = option["quote"] and option["joined"] is not None
    return (_REST_OF_QUOTE[option["quote"]] if shares_quotes else _SHELL_WORD).match(option.string, option.end())


def _match_secret_sql_value(option: re.Match[str]) -> re.Match[str] | None:
    """Return the string that follows the name of a SQL option, if the name denotes a credential."""
    return _SQL_STRING.match(option.string, option.end()) if _is_credential(option["name"], "") else None


def _match_secret_header_value(header: re.Match[str]) -> re.Match[str] | None:
    """Return the value that follows `Name:`, if the name denotes a credential."""
    if not _is_credential_header(header["name"]):
        return None
    if header["quote"]:
        value = _REST_OF_QUOTE[header["quote"]]
    elif header["option"] and not header["space"]:
        value = _SHELL_WORD
    else:
        value = _REST_OF_LINE
    return value.match(header.string, header.end())


def _is_credential_header(name: str) -> bool:
    """Return whether a name ends with a term for a credential. A name such as TokenError only contains such a term."""
    words = _split_name_into_words(name)
    if words in ("cookie", "set cookie") or re.fullmatch(r"x (?:.* )?(?:auth|key|signature)", words):
        return True
    return any(term.end() == len(words) for term in _TERM.finditer(words))


def _match_secret_option_value(option: re.Match[str]) -> re.Match[str] | None:
    """Return the value that follows an option inside a longer text, if the option's name denotes a credential."""
    name = option["name"]
    is_credential = f"--{name}" in _OTHER_SECRET_OPTIONS or _is_credential(name, "")
    if not is_credential or _FLAG_NAME.search(name) or _EXPANSION.match(option.string, option.end()):
        return None
    return _SHELL_WORD.match(option.string, option.end())


def redact_arguments(arguments: Iterable[str]) -> tuple[str, ...]:
    """Redact a command line. A secret can be inside an argument, or follow an option such as --password."""
    shown: list[str] = []
    hide_next = follows_login_option = False
    for given in arguments:
        name, equals, _ = given.partition("=")
        is_named = bool(re.fullmatch(r"\S+", name)) and "://" not in name and is_redacted_name(name)
        is_login = follows_login_option and re.match(rf"""["']?{_LOGIN_USER}""", given)  # No shell expands a separate argument.
        if is_login or (hide_next and not given.startswith("-")):
            shown.append(REDACTED)
        elif is_named and equals:
            shown.append(f"{redact(name)}={REDACTED}")  # The name can be a header whose value ends with =.
        elif login := _JOINED_LOGIN.match(given) or _BEFORE_LOGIN.match(given):
            shown.append(login[0] + REDACTED)
        else:
            shown.append(redact(given))
        hide_next = (is_named and not equals and given.startswith("-")) or given in _OTHER_SECRET_OPTIONS
        follows_login_option = bool(re.fullmatch(_LOGIN_OPTION, given))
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
