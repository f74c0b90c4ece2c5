"""Simulated MySQL, MariaDB and PostgreSQL servers: authentication, databases and persistent tables.

An in-memory SQLite runs the statements, without access to files, randomness or the real clock. Each database is
stored as a file of statements in the data directory, so it persists only if a volume is mounted there. A statement
that is not simulated only gets a notice. Client and server exchange JSON instead of the real protocols.
Not supported: privileges, multi-statement transactions, replication.
"""

import re
from collections import deque
from collections.abc import Callable, Generator
from contextlib import closing
from functools import lru_cache, partial
from itertools import islice
from typing import TYPE_CHECKING, Any

import msgspec

from kubesim.api.regexp.limited import LimitedMatcher, quote_meta
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.program import PREEMPT, Effect
from kubesim.containers.shell.files import Files
from kubesim.sim.clock import date_of

if TYPE_CHECKING:
    import sqlite3

SYSTEM = {
    "mysql": ("information_schema", "mysql", "performance_schema", "sys"),
    "postgres": ("postgres", "template0", "template1"),
}
ERRORS = {  # The error messages of MySQL and of PostgreSQL.
    "password": (
        "ERROR 1045 (28000): Access denied for user {}",
        'FATAL:  password authentication failed for user "{}"',
    ),
    "database": ("ERROR 1049 (42000): Unknown database '{}'", 'FATAL:  database "{}" does not exist'),
    "no such table": ("ERROR 1146 (42S02): Table '{}' doesn't exist", 'ERROR:  relation "{}" does not exist'),
    "already exists": ("ERROR 1050 (42S01): Table '{}' already exists", 'ERROR:  relation "{}" already exists'),
    "UNIQUE constraint": (
        "ERROR 1062 (23000): Duplicate entry for key '{}'",
        'ERROR:  duplicate key value violates unique constraint "{}"',
    ),
}
STATEMENT = re.compile(r"""(?:--[^\n]*|'[^']*'|"[^"]*"|\$\$.*?\$\$|[^;])+""", re.DOTALL)
OF_DATABASE = re.compile(r"(create|drop)\s+database\s+(?:if\s+(?:not\s+)?exists\s+)?\W?([\w-]+)", re.IGNORECASE)
OF_TABLES = re.compile(r"select|insert|update|delete|with|(create|drop|alter) (unique )?(table|index|view)")
WITHOUT_EFFECT = re.compile(r"(?:use|\\c|\\connect|set names) .*|begin|commit|start transaction|flush privileges|")
AS_SQLITE = (
    (r"\b(?:big)?serial\b|\b(?=\w*int)\w++(?:\(\d+\))?([^,]{0,200}?) auto_increment", r"INTEGER\1"),
    (r"\bdefault now\(\)", "DEFAULT CURRENT_TIMESTAMP"),
    (r"\)\s*engine\s*=.*", ")"),
)
FUNCTIONS = "abs avg coalesce count group_concat length like lower max min printf quote replace round substr sum upper"
FIRST_SCRIPTS = "/docker-entrypoint-initdb.d"
PENDING_FILE = "initdb.pending"  # The statements of those scripts that have not run yet.
STATEMENTS_AT_START = 20
BYTES_MAX = 1 << 16  # The maximum size of one value.
# Pairs of a statement's maximum value size and maximum steps. Their product bounds its time and memory.
LIMITS = ((1 << 10, 1_000_000), (1 << 13, 125_000), (BYTES_MAX, 16_000))
ROWS_MAX = 1000
COLUMNS_MAX = 200
RESULT_BYTES_MAX = 4 << 20
TOO_EXPENSIVE = "it exceeds the limit on work; simplify it, or select fewer rows"
PAGES_MAX = 256  # The maximum number of 4 KiB pages in one database.


class Query(msgspec.Struct, frozen=True):
    """A client's request. Without a statement, it only logs in."""

    user: str = ""
    password: str = ""
    database: str = ""
    statement: str = ""
    is_local: bool = False


class Table(msgspec.Struct, frozen=True):
    """The result of a query."""

    columns: tuple[str, ...] = ()
    rows: tuple[tuple[str | int | float | None, ...], ...] = ()
    changed: int = 0
    error: str = ""
    notice: str = ""


def statements_of(text: str) -> list[str]:
    """The statements of a script, without lines that are comments."""
    found = (re.sub(r"(?m)^[ \t]*--.*", "", each).strip() for each in STATEMENT.findall(text))
    return [each for each in found if each]


def dropped_database(statement: str) -> str | None:
    """The database that a statement drops, if any."""
    match = OF_DATABASE.match(statement)
    return match[2] if match and match[1].lower() == "drop" else None


def _pending_statements(data: bytes | None) -> list[tuple[str, str]]:
    try:
        return msgspec.json.decode(data or b"[]", type=list[tuple[str, str]])
    except msgspec.DecodeError:
        return []


class SqlServer:
    """One server; `dialect` is "mysql" or "postgres"."""

    def __init__(
        self, dialect: str, files: Files, environment: ContainerEnvironment, unix_ns: Callable[[], int]
    ) -> None:
        self._dialect = dialect
        self._files = files
        self._known = environment.known
        self._unix_ns = unix_ns
        self._settings = {
            re.sub(r"^(MYSQL|MARIADB|POSTGRES(QL)?)_", "_", name): text for name, text in environment.variables.items()
        }
        usual = "/var/lib/mysql" if dialect == "mysql" else self._settings.get("PGDATA", "/var/lib/postgresql/data")
        self._folder = next((mount for mount in environment.mounts if mount.startswith("/bitnami/")), usual)
        self._user = self._settings.get("_USER", "postgres" if dialect == "postgres" else "")
        self._pending_path = f"{self._folder}/{PENDING_FILE}"
        self._pending = deque(_pending_statements(files.read(self._pending_path)))
        if not self._databases():
            self._initialize()

    def _initialize(self) -> None:
        """Initializes an empty data directory, as the image's entrypoint does."""
        first = self._settings.get("_DATABASE") or self._settings.get(
            "_DB", self._user if self._dialect == "postgres" else ""
        )
        for name in filter(None, (*SYSTEM[self._dialect], first)):
            self._files.keep(self._path(name), b"")
        for name in self._files.entries(FIRST_SCRIPTS):
            script = self._files.read(f"{FIRST_SCRIPTS}/{name}") if name.endswith(".sql") else None
            for statement in statements_of((script or b"").decode(errors="replace")):
                first = statement[4:].strip("` ") if statement.lower().startswith("use ") else first
                self._pending.append((first, statement))
        for _ in range(min(STATEMENTS_AT_START, len(self._pending))):
            self._run(*self._pending.popleft())
        if self._pending:  # The first query runs the rest, since only a request can yield.
            self._files.keep(self._pending_path, msgspec.json.encode(list(self._pending)))

    def answer(self, data: bytes, client: str) -> Generator[Effect, bytes | None, bytes]:
        """Executes one query and returns the encoded result."""
        while self._pending:
            self._run(*self._pending.popleft())
            if not self._pending:
                self._files.remove(self._pending_path)
            yield PREEMPT
        try:
            query = msgspec.json.decode(data, type=Query)
        except msgspec.DecodeError:
            return b""
        return msgspec.json.encode(self._refusal(query, client) or self._run(query.database, query.statement))

    def _refusal(self, query: Query, client: str) -> Table | None:
        """The authentication error for a client. Only users from environment variables have a known password."""
        is_mysql = self._dialect == "mysql"
        wanted = self._settings.get({self._user: "_PASSWORD", "root": "_ROOT_PASSWORD"}.get(query.user, ""), "")
        is_trusted = not is_mysql and (query.is_local or self._settings.get("_HOST_AUTH_METHOD") == "trust")
        if wanted and query.password != wanted and not is_trusted:
            used = f"(using password: {'YES' if query.password else 'NO'})"
            who = f"'{query.user}'@'{'localhost' if query.is_local else client}' {used}"
            return self._error("password", who if is_mysql else query.user)
        if query.database not in ("", *self._databases()):
            return self._error("database", query.database)
        if not query.statement and query.user not in (self._user, "root" if is_mysql else "postgres"):
            return Table(notice=f"the user {query.user} is not simulated, so its password is not checked")
        return None

    def _run(self, database: str, statement: str) -> Table:
        plain = " ".join(statement.lower().split())
        if plain == "show databases":
            return Table(("Database",), tuple((name,) for name in self._databases()))
        if match := OF_DATABASE.match(statement):
            if match[1].lower() == "drop":
                self._files.remove(self._path(match[2]))
            elif match[2] not in self._databases():
                self._files.keep(self._path(match[2]), b"")
            return Table(changed=1)
        if plain == "show tables":
            statement = f"select name as \"Tables_in_{database}\" from sqlite_master where type = 'table' order by 1"
        elif not OF_TABLES.match(plain):
            return Table(
                notice=""
                if WITHOUT_EFFECT.fullmatch(plain)
                else "it has no effect, because the server has only databases and tables"
            )
        named = re.search(r"\b(?:from|into|table|update|exists)\s+(\w+)\.", statement, re.IGNORECASE)
        if named and named[1] in self._databases() and named[1] not in SYSTEM[self._dialect]:
            database = named[1]
            statement = statement.replace(f" {named[1]}.", " ")
        if not database and not named and not plain.startswith("select"):
            return Table(error="ERROR 1046 (3D000): No database selected")
        for pattern, replacement in AS_SQLITE if plain.startswith("create") else ():
            statement = re.sub(pattern, replacement, statement, flags=re.IGNORECASE)
        return self._execute(database, statement)

    def _execute(self, database: str, statement: str) -> Table:
        try:
            import sqlite3
        except ImportError:
            return Table(notice="this Python has no sqlite3")
        with closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
            try:
                self._confine(connection, database)
                connection.executescript((self._files.read(self._path(database)) or b"").decode(errors="replace"))
                cursor, rows = _execute_within_limits(connection, statement)
                if database and not statement.lower().startswith("select"):
                    connection.set_authorizer(None)
                    self._files.keep(self._path(database), "\n".join(connection.iterdump()).encode())
            except (sqlite3.Error, ValueError) as error:
                text = str(error)
                if text in ("interrupted", "user-defined function raised exception"):
                    return Table(notice=TOO_EXPENSIVE)
                kind = next((kind for kind in ERRORS if " " in kind and kind in text), "")
                name = text.split()[1 if kind == "already exists" else -1]
                is_catalogue = kind == "no such table" and ("." in name or name.startswith("pg_"))
                return self._error(kind, name) if kind and not is_catalogue else Table(notice=text)
            return Table(tuple(each[0] for each in cursor.description or ()), rows, max(cursor.rowcount, 0))

    def _confine(self, connection: sqlite3.Connection, database: str) -> None:
        """Denies statements access to files, randomness and the real clock, and limits their work."""
        import sqlite3

        now = f"{date_of(self._unix_ns()):%Y-%m-%d %H:%M:%S}"
        version = self._known.version if self._known else ""
        constants = {
            "now": now, "current_timestamp": now, "current_date": now[:10], "current_time": now[11:],
            "database": database, "current_database": database,
            "version": version if self._dialect == "mysql" else f"PostgreSQL {version} on x86_64-pc-linux-gnu",
        }  # fmt: skip
        for name, text in constants.items():
            connection.create_function(name, 0, text.strip)

        def authorize(action: int, _first: Any, second: Any, *_: Any) -> int:
            is_unknown = action == sqlite3.SQLITE_FUNCTION and second.lower() not in (*FUNCTIONS.split(), *constants)
            leaves = action in (sqlite3.SQLITE_ATTACH, sqlite3.SQLITE_PRAGMA, sqlite3.SQLITE_CREATE_VTABLE)
            return sqlite3.SQLITE_DENY if is_unknown or leaves else sqlite3.SQLITE_OK

        connection.execute(f"pragma max_page_count = {PAGES_MAX}")
        connection.setlimit(sqlite3.SQLITE_LIMIT_COLUMN, COLUMNS_MAX)
        like = partial(_like, LimitedMatcher())
        for argument_count in (2, 3):
            connection.create_function("like", argument_count, like)
        connection.set_authorizer(authorize)
        _set_limits(connection, BYTES_MAX, LIMITS[0][1])

    def _databases(self) -> list[str]:
        return [name.removesuffix(".sql") for name in self._files.entries(self._folder) if name.endswith(".sql")]

    def _path(self, database: str) -> str:
        return f"{self._folder}/{database}.sql"

    def _error(self, kind: str, name: str) -> Table:
        return Table(error=ERRORS[kind][self._dialect == "postgres"].format(name))


def _execute_within_limits(connection: sqlite3.Connection, statement: str) -> tuple[sqlite3.Cursor, tuple[Any, ...]]:
    """Runs a statement, and again with fewer steps if it needs longer values. A failed attempt changes nothing."""
    import sqlite3

    for bytes_max, steps_max in LIMITS:
        _set_limits(connection, bytes_max, steps_max)
        try:
            cursor = connection.execute(statement)
            rows = _fetch_rows(cursor)
            break
        except sqlite3.DataError:  # SQLITE_TOOBIG
            if bytes_max == BYTES_MAX:
                raise
    _set_limits(connection, BYTES_MAX, LIMITS[0][1])
    return cursor, rows


def _set_limits(connection: sqlite3.Connection, bytes_max: int, steps_max: int) -> None:
    import sqlite3

    connection.setlimit(sqlite3.SQLITE_LIMIT_LENGTH, bytes_max)
    connection.set_progress_handler(lambda: 1, steps_max)


def _fetch_rows(cursor: sqlite3.Cursor) -> tuple[Any, ...]:
    rows = []
    size = 0
    for row in islice(cursor, ROWS_MAX):
        rows.append(row)
        size += sum(len(value) for value in row if isinstance(value, str | bytes))
        if size > RESULT_BYTES_MAX:
            raise ValueError("interrupted")  # SQLite's error message for too many steps.
    return tuple(rows)


def _like(matcher: LimitedMatcher, pattern: object, text: object, escape: object = "") -> bool | None:
    """Implements SQL's LIKE, because SQLite's built-in version counts as one step however long it takes."""
    if pattern is None or text is None:
        return None
    return matcher.contains(_like_as_regexp(str(pattern), str(escape)), str(text), flags="is")


@lru_cache(maxsize=16)
def _like_as_regexp(pattern: str, escape: str) -> str:
    parts = []
    characters = iter(pattern)
    for character in characters:
        if character == escape:
            parts.append(quote_meta(next(characters, "")))
        else:
            parts.append({"%": ".*", "_": "."}.get(character) or quote_meta(character))
    return f"^{''.join(parts)}$"
