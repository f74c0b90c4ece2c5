"""Locates the positions of credentials, users and databases in commands and in the text of files."""

import re
from collections.abc import Iterator

from kubesim.drafts.credentials.inserts import find_inserted
from kubesim.drafts.credentials.values import Found, Role, Services, holds_no_value, is_setting, names_credential

SEPARATOR = "\0"  # Between the words of a command. No argument can contain it.
SPACE = r"[ \t\0]"
QUOTED = r"""\\?"(?P<double>(?:[^"\\\n\0]|\\[^"\n])*)\\?"|'(?P<single>[^'\n\0]*)'"""
# An argument of a list ends at the separator. In a shell it also ends at an operator.
ARGUMENT = rf"""(?:{QUOTED}|(?P<listed>(?<=\0)[^\0-][^\0]*)|(?P<bare>\$+\([^)]*\)|[^\s\0"'`;&|<>-][^\s\0"'`;|<>]*))"""
WORDS = rf"(?:{SPACE}+[^\s\0;&|]+){{0,30}}?{SPACE}+"
NAME = r"(?<![\w.-])(?P<name>[A-Za-z_][\w.-]{0,80})"
DEFAULT = r":(?![?+])[-=]?(?P<bare>[^{}\n\0]+)\}"  # The end of `${NAME:-default}` or of Spring's `${NAME:default}`.
SQL_TYPE = r"(?i:text|bytea|blob|n?(?:var)?char)(?![^\s,;(])"  # It follows the name of a column.
# In these, the name decides.
NAMED = tuple(
    map(
        re.compile,
        (
            rf"(?<![\w-])--?(?P<name>[A-Za-z][\w.-]{{1,80}})(?:=|{SPACE}+){ARGUMENT}",
            r"(?<![^\0])-*(?P<name>[A-Za-z_][\w.-]{0,80})=(?P<listed>[^\0 ]+)(?=\0|\Z)",
            rf"""{NAME}(?:\\?["']\]?)?(?:[ \t]*=>?[ \t]*|(?<=["']):[ \t]*|:[ \t]+|(?<=["']),[ \t]*(?=["'].*["']\)))"""
            rf"""(?:{QUOTED}|(?P<bare>[^\s\0"'`=<>{{\[|&*!%$][^\s\0"'`;]*))""",
            rf"\$\{{(?P<name>[\w.-]{{1,80}}){DEFAULT}",
            r"<(?P<name>[\w.-]{1,80})>(?P<bare>[^<\n]+)</",
            r"(?m)^[ \t#]*(?P<name>requirepass|masterauth|[\w.-]{0,40}password)[ \t]+"
            rf"(?![=:]|{SQL_TYPE}){ARGUMENT};?[ \t]*$",
        ),
    )
)
PASSWORDS = tuple(
    map(
        re.compile,
        (
            rf"\b(?:mysql|mariadb)[\w-]*{WORDS}-p{ARGUMENT}",
            rf"\b(?:redis|valkey|keydb)-cli{WORDS}(?:-a|(?i:auth)){SPACE}+{ARGUMENT}",
            rf"\b(?:mongo\w*|cqlsh|sshpass|rabbitmqadmin){WORDS}-p{SPACE}*{ARGUMENT}",
            rf"\b(?:sqlcmd|mosquitto_[ps]ub){WORDS}-P{SPACE}*{ARGUMENT}",
            rf"""\bcurl{WORDS}(?:-[a-zA-Z]*u|--user)(?:=|{SPACE}*)["']?[^\s\0:]*:(?P<bare>[^\s\0"']+)""",
            rf"(?i)\b(?:password|identified(?: with \w+)? by)[ \t]+(?:{QUOTED})",
            r"""(?i)authorization\W{1,4}(?:bearer|basic|token) (?P<bare>[^\s\0"'$\\][^\s\0"'\\;]*)""",
            r"\bjdbc:oracle:\w+:\w+/(?P<bare>[^\s@]+)@",
            r"(?P<bare>\$+(?:apr1|2[aby]|argon2id?)\$[\w$./+=-]{8,})",  # A hash confirms a guess.
            r"(?s)(?P<bare>-----BEGIN [A-Z ]*PRIVATE KEY.*?(?:-----END [A-Z ]*-----|\Z))",
        ),
    )
)
AUTHORIZATION_SCHEMES = ("Bearer", "Basic")
CODE = re.compile(r"[\w.]+[(\[].*")  # `os.getenv("PASSWORD")` holds no value.
DATABASE_CLIENT = re.compile(r"\b(?:psql|pg_\w+|createdb|(?:mysql|mariadb)[\w-]*|mongo\w*)(?=[ \t\0])([^\n;&|]*)")
CLIENT_ARGUMENT = re.compile(r"""(?:(?<=[\s\0="'])|(?<=[\s\0]-[UudD]))(\w[\w-]*)(?=[\s\0"']|$)""")
ACCOUNT_IN_TEXT = re.compile(
    r"(?i)(?:\b(?:database|exists|use|to|owner|user|role|on)[ \t]|\\c(?:onnect)?[ \t]"
    r"""|(?:user(?:_?name)?|db(?:_?name)?|database)["']?[ \t]*[=:])[ \t]*["'`]?(?=(\w[\w-]*))"""
)
PASSWORD_OPTION = rf"""(?:(?<![\w-])-[apPwW]{SPACE}*|\b(?i:auth|password){SPACE}+)["']?"""


def find_positions(text: str, services: Services) -> Iterator[Found]:
    """The values that the surrounding text marks as credentials, and the words that may name an account."""
    for name, found in find_assignments(text):
        if names_credential(name) and not is_setting(name, found.value, services):
            yield found
    for pattern in PASSWORDS:
        yield from filter(None, map(value_of, pattern.finditer(text)))
    clients = DATABASE_CLIENT.finditer(text)
    arguments = (word for client in clients for word in CLIENT_ARGUMENT.finditer(text, *client.span(1)))
    for match in (*arguments, *ACCOUNT_IN_TEXT.finditer(text)):
        yield Found(*match.span(1), match[1], Role.ACCOUNT)


def find_assignments(text: str) -> Iterator[tuple[str, Found]]:
    """Each name with the value after it, whether or not that is a credential."""
    inserted = list(find_inserted(text))
    yield from ((name, found) for name, found in inserted if not holds_no_value(found.value))
    items = {found.start for _, found in inserted}  # In these lists, an item does not name the next one.
    for match in (match for pattern in NAMED for match in _overlapping(pattern, text)):
        found = value_of(match)
        if not found or found.start in items:
            continue
        if not found.value.startswith("//") and found.value not in AUTHORIZATION_SCHEMES:
            yield match["name"], found


def value_of(match: re.Match[str]) -> Found | None:
    """The last group of a match, unless it only refers to a value."""
    group = match.lastgroup or ""
    value = match[group].removesuffix(",") if group == "bare" else match[group]
    if holds_no_value(value) or (group == "bare" and CODE.fullmatch(value)):
        return None
    return Found(match.start(group), match.start(group) + len(value), value, Role.CREDENTIAL)


def find_password_option(text: str, password: str) -> Iterator[Found]:
    """A known password after an option such as `-p`, which has other meanings too."""
    for match in re.finditer(rf"{PASSWORD_OPTION}({re.escape(password)})(?![\w./-])", text):
        yield Found(*match.span(1), password, Role.CREDENTIAL)


def _overlapping(pattern: re.Pattern[str], text: str) -> Iterator[re.Match[str]]:
    """The value of one name can contain another, as in `OPTIONS="password=…"`."""
    at = 0
    while match := pattern.search(text, at):
        yield match
        at = match.end("name")
