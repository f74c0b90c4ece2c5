"""Database clients: redis-cli, mysql, psql, mongosh, and the health checks mysqladmin and pg_isready.

They connect over the Pod network, even to a server in the same container (`redis.py`, `sql.py`). Without a command,
they read standard input. A command that the server does not simulate gets a notice and the exit code 0, so that a
chart's script continues.
"""

import re
import shlex
import textwrap
from collections.abc import Generator, Sequence
from functools import partial
from typing import NamedTuple

import msgspec

from kubesim.api.traffic import ANSWERED, CONNECTED, LOST
from kubesim.containers.program import ERR, NOTICE, OUT, Effect, Program, Write
from kubesim.containers.redis import RedisError, Reply, Status, decode_resp
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.net_tools import dial, look_up
from kubesim.containers.shell.tools import Shell, Tool, input_of
from kubesim.containers.sql import Query, Table, dropped_database, statements_of
from kubesim.containers.supplied_code import SkippedCode, not_interpreted

# The connection timeouts of a client and of pg_isready.
PATIENCE_SECONDS = 30.0
READY_SECONDS = 3.0
ADDRESS = re.compile(r"[a-z+]+://(?:([^:@/]*)(?::([^@/]*))?@)?([^:/?,]*)(?::(\d+))?[^/]*(?:/([\w-]*))?.*", re.DOTALL)
Arguments = dict[str, str]  # By long option name; "" holds the positional arguments, shell-quoted.


class Client(NamedTuple):
    """The connection options and errors of one client. Messages contain {host}, {port} and {why}."""

    port: int
    letters: str  # The options that take a value, as `letter:long-name` pairs.
    switches: str  # Its other options. Those that do not change the result are accepted and not used.
    variables: str  # Environment variables that set options, as `VARIABLE:long-name` pairs.
    no_host: str
    no_server: str
    code: int = 1


class NotConnectedError(Exception):
    """The server is unreachable or has rejected the login."""


REDIS_FAILS = "Could not connect to Redis at {host}:{port}: "
REDIS = Client(
    6379, "h:host p:port a:pass n:db t:timeout u:url :user", "c raw no-auth-warning", "REDISCLI_AUTH:pass",
    f"{REDIS_FAILS}Name or service not known", REDIS_FAILS + "{why}",
)  # fmt: skip
MYSQL = Client(
    3306, "h:host P:port u:user e:execute D:database S:socket :protocol :connect-timeout :default-character-set",
    "password B batch N skip-column-names s silent w wait connect_timeout no-defaults skip-ssl",
    "MYSQL_PWD:password MYSQL_HOST:host",
    "ERROR 2005 (HY000): Unknown MySQL server host '{host}' (-2)",
    "ERROR 2003 (HY000): Can't connect to MySQL server on '{host}:{port}' (111)",
)  # fmt: skip
POSTGRES = Client(
    5432, "h:host p:port U:username d:dbname c:command f:file v:set",
    "A no-align l list q quiet t tuples-only w no-password W password X no-psqlrc",
    "PGHOST:host PGPORT:port PGUSER:username PGPASSWORD:password PGDATABASE:dbname",
    'psql: error: could not translate host name "{host}" to address: Name or service not known',
    'psql: error: connection to server at "{host}", port {port} failed: {why}', 2,
)  # fmt: skip
PG_ISREADY = POSTGRES._replace(letters="h:host p:port U:username d:dbname t:timeout", switches="q quiet")
SHORT_NAMES = {"list": "l", "no-align": "A", "quiet": "q", "tuples-only": "t"}
UNKNOWN_SERVER = Table(notice="the server is not simulated")
MONGO_PING = re.compile(r"(?:run|admin)Command\(\W*ping\b")
MONGO = Client(
    27017, ":host :port :eval u:username p:password :authenticationDatabase", "quiet norc disableImplicitSessions", "",
    "MongoNetworkError: getaddrinfo ENOTFOUND {host}", "MongoNetworkError: connect ECONNREFUSED {host}:{port}",
)  # fmt: skip


def arguments_of(client: Client, words: Sequence[str]) -> Arguments:
    """Parses a client's arguments: `-h db`, `-hdb`, `-tAc TEXT`, `--host=db`, `--host db`, or a URL.

    Raises NotSimulatedError for an option that the client does not list.
    """
    pairs = [each.split(":") for each in client.letters.split()]
    names = dict(pairs)
    rest = list(words)
    others = list[str]()
    found = Arguments()
    while rest:
        word = rest.pop(0)
        if not word.startswith("-") or word == "-" or (others and client is REDIS):
            others.append(word)
            continue
        if word.startswith("--"):
            name, has_value, text = word[2:].partition("=")
        elif word[1] == "p" and client is MYSQL:
            name = "password"
            has_value = "="
            text = word[2:]
        else:
            place = next((at for at, letter in enumerate(word) if letter in names), len(word) - 1)
            found |= dict.fromkeys(word[1:place], "")
            name = names.get(word[place], word[place])
            has_value = word[place + 1 :]
            text = word[place + 1 :]
        text = rest.pop(0) if not has_value and rest and any(name == long for _, long in pairs) else text
        found[name] = f"{found[name]};\n{text}" if name == "command" and name in found else text
    for name in found:
        if name not in (*(long for _, long in pairs), *client.switches.split()):
            raise NotSimulatedError(f"the option {'-' if len(name) == 1 else '--'}{name}")
    found |= {short: "" for name, short in SHORT_NAMES.items() if name in found}
    for word in (found.get("url", ""), found.get("dbname", ""), *(others[:1] if client is not REDIS else ())):
        if match := ADDRESS.fullmatch(word):
            parts = zip(("username", "password", "host", "port", "dbname"), match.groups(""), strict=True)
            found |= {name: text for name, text in parts if text or name == "dbname"}
            others = [each for each in others if each != word]
        elif client.port == POSTGRES.port and "=" in word:  # "dbname=shop user=app"
            found |= {"dbname": "", **dict(re.findall(r"\b(\w+)=(\S*)", word.replace("user=", "username=")))}
    return {**found, "": shlex.join(others)}


class Session:
    """A client that was started with `words`."""

    def __init__(self, client: Client, shell: Shell, words: Sequence[str]) -> None:
        variables = shell.environment_variables()
        pairs = (each.split(":") for each in client.variables.split())
        self.given = {name: variables[key] for key, name in pairs if key in variables} | arguments_of(client, words)
        self.shell = shell
        self.client = client
        host, _, port = self.given.get("host", "").partition(":")
        self.is_local = host in ("", "localhost", "127.0.0.1") or host.startswith("/")
        self.host, port = "127.0.0.1" if self.is_local else host, self.given.get("port", port)
        self.port = int(port) if port.isdecimal() else client.port
        self.shows = shell.is_terminal and isinstance(shell.streams.get(OUT, OUT), int)  # Output goes to a terminal.
        self.is_typed = shell.is_terminal and isinstance(shell.streams.get(0, 0), int)

    def send(self, data: bytes | None, seconds: float = PATIENCE_SECONDS) -> Generator[Effect, bytes | None, bytes]:
        """Sends data and returns the server's response; raises NotConnectedError if it is unreachable."""
        addresses = (self.host,) if self.is_local else (yield from look_up(self.shell, self.host)).addresses
        if not addresses:
            raise NotConnectedError(self.client.no_host.format(host=self.host, port=self.port))
        reply = yield from dial(self.shell, addresses[0], self.port, data=data, seconds=seconds)
        if reply.outcome not in (ANSWERED, CONNECTED):
            raise self.failure("Connection timed out" if reply.outcome == LOST else "Connection refused")
        return reply.body

    def failure(self, why: str) -> NotConnectedError:
        """The client's error message."""
        return NotConnectedError(self.client.no_server.format(host=self.host, port=self.port, why=why))

    def line(self, prompt: str) -> Generator[Effect, bytes | None, str]:
        """The next line of input; "" at the end of input or after a quit command."""
        if self.is_typed:
            yield Write(OUT, prompt.encode())
        line = (yield from self.shell.read_line()).decode(errors="replace")
        return "" if line.strip().rstrip(";").lower() in ("exit", "quit", "\\q") else line


def redis_cli(session: Session) -> Program:
    """Runs the command in the arguments, or the commands on standard input."""
    password = session.given.get("pass", session.given.get("password", ""))
    command = session.given[""]
    if session.given.get("db", "0") != "0":
        raise NotSimulatedError("a database other than 0")
    yield from session.send(None)
    while line := command or (yield from session.line(f"{session.host}:{session.port}> ")):
        if not line.strip():
            continue
        if line.lower().startswith("auth "):
            password = line.split()[-1]
        said = yield from session.send(f"AUTH {shlex.quote(password)}\n{line}\n".encode())
        # If the server is not simulated, a notice has been printed. It still passes a health check.
        if said or line.lower().startswith("ping"):
            yield from _print_redis_reply(session, line, said or b"+OK\r\n+PONG\r\n", has_password=bool(password))
        if command:
            break
    return 0


def _print_redis_reply(
    session: Session, line: str, data: bytes, *, has_password: bool
) -> Generator[Effect, bytes | None]:
    login, rest = decode_resp(data)
    if has_password and isinstance(login, RedisError):
        yield Write(ERR, f"AUTH failed: {login}\n".encode())
    reply = decode_resp(rest)[0]
    if isinstance(reply, RedisError) and str(reply).startswith(NOTICE):
        session.shell.processes.notice(str(reply).removeprefix(NOTICE))
        return
    is_raw = not session.shows or "raw" in session.given or line.lower().startswith("info")
    yield Write(OUT, f"{_redis_text(reply, is_raw=is_raw)}\n".encode())


def _redis_text(reply: Reply, *, is_raw: bool) -> str:
    if isinstance(reply, list):
        lines = [f"{'' if is_raw else f'{at}) '}{_redis_text(each, is_raw=is_raw)}" for at, each in enumerate(reply, 1)]
        return "\n".join(lines) if lines or is_raw else "(empty array)"
    if reply is None:
        return "" if is_raw else "(nil)"
    if is_raw or isinstance(reply, Status):
        return str(reply)
    return f'"{reply}"' if isinstance(reply, str) else f"({'integer' if isinstance(reply, int) else 'error'}) {reply}"


def sql(session: Session) -> Program:
    """mysql and psql: runs the statements from an option, a file or standard input."""
    given = session.given
    is_mysql = session.client is MYSQL
    user = given.get("user") or given.get("username") or ("root" if is_mysql else "postgres")
    database = given.get("database") or given.get("dbname") or given[""].partition(" ")[0] or ("" if is_mysql else user)
    password = given.get("password", "")
    if session.is_typed and not password and ("password" in given if is_mysql else not session.is_local):
        password = (yield from session.line("Enter password: " if is_mysql else f"Password for user {user}: ")).strip()
    query = Query(user, password, database, is_local=session.is_local)
    if not given.get("set", "ON_ERROR_STOP").startswith("ON_ERROR_STOP"):
        raise NotSimulatedError("a variable other than ON_ERROR_STOP")
    login = yield from _ask(session, query)
    if login.error:
        raise NotConnectedError(login.error) if is_mysql else session.failure(login.error)
    if login.notice:
        session.shell.processes.notice(login.notice)
    script = given.get("execute") or given.get("command") or ("\\l" if "l" in given else "")
    if "file" in given:
        data, problem = input_of(session.shell, given["file"])
        if problem:
            raise NotConnectedError(f"psql: error: {given['file']}: {problem}")
        script = data.decode(errors="replace")
    while text := script or (yield from _statements(session, "mysql> " if is_mysql else f"{query.database}=# ")):
        for statement in statements_of(text):
            if statement == "\\q" or (is_mysql and statement.lower() in ("exit", "quit")):
                return 0
            use = re.fullmatch(r"(?:use|\\c|\\connect)\s+\W?([\w-]+)\W?", statement, re.IGNORECASE)
            meant = {"\\l": "show databases", "\\dt": "show tables"}.get(statement, statement)
            asked = msgspec.structs.replace(query, statement=meant, database=use[1] if use else query.database)
            table = yield from _ask(session, asked)
            if table.error:
                yield Write(ERR, f"{table.error}\n".encode())
                if script or not session.is_typed:
                    return 1
                continue
            query = asked
            if is_mysql and dropped_database(statement) == query.database:
                query = msgspec.structs.replace(query, database="")  # The connection has no default database now.
            if table.notice:
                quoted = textwrap.shorten(statement, 60)
                session.shell.processes.notice(f"`{quoted}` cannot be simulated: {table.notice}")
                if table is not UNKNOWN_SERVER:  # Like any request to a program of an image.
                    session.shell.skip(SkippedCode("an SQL statement is not simulated"))
                continue
            yield Write(OUT, (_mysql_text if is_mysql else _psql_text)(session, statement, table).encode())
        if script:
            break
    return 0


def _statements(session: Session, prompt: str) -> Generator[Effect, bytes | None, str]:
    """Reads lines until one completes a statement."""
    text = ""
    while line := (yield from session.line("    -> " if text.strip() else prompt)):
        text += line
        if line.rstrip().endswith(";") or line.lower().startswith(("\\", "use ")):
            break
    return text


def _ask(session: Session, query: Query) -> Generator[Effect, bytes | None, Table]:
    try:
        return msgspec.json.decode((yield from session.send(msgspec.json.encode(query))), type=Table)
    except msgspec.DecodeError:
        return UNKNOWN_SERVER if query.statement else Table()


def _aligned(table: Table, null: str) -> tuple[list[int], list[str]]:
    """The column widths and the formatted rows, with numbers right-aligned."""
    rows = [[null if cell is None else cell for cell in row] for row in table.rows]
    widths = [max(len(str(cell)) for cell in column) for column in zip(table.columns, *rows, strict=True)]
    return widths, [" | ".join(f"{cell:{width}}" for cell, width in zip(row, widths, strict=True)) for row in rows]


def _mysql_text(session: Session, statement: str, table: Table) -> str:
    tells = session.is_typed and "execute" not in session.given
    count = len(table.rows) or table.changed
    counted = f"{count} row{'s' * (count != 1)}"
    if not table.rows:
        done = f"{'Empty set' if table.columns else f'Query OK, {counted} affected'} (0.00 sec)\n\n"
        return ("Database changed\n" if statement.lower().startswith("use") else done) * tells
    if not session.shows:
        rows = table.rows if {"N", "skip-column-names"} & set(session.given) else (table.columns, *table.rows)
        return "".join("\t".join("NULL" if cell is None else str(cell) for cell in row) + "\n" for row in rows)
    widths, lines = _aligned(table, "NULL")
    rule = f"+{'+'.join('-' * (width + 2) for width in widths)}+\n"
    head = " | ".join(map(str.ljust, table.columns, widths, strict=True))
    body = "".join(f"| {line} |\n" for line in lines)
    return f"{rule}| {head} |\n{rule}{body}{rule}" + f"{counted} in set (0.00 sec)\n\n" * tells


def _psql_text(session: Session, statement: str, table: Table) -> str:
    verb, *rest = statement.upper().split()
    if not table.columns:
        tags = {"INSERT": f"0 {table.changed}", "UPDATE": table.changed, "DELETE": table.changed}
        tag = tags.get(verb, "".join(rest[:1]) if verb in ("ALTER", "CREATE", "DROP") else "")
        return "" if verb.startswith("\\") or "q" in session.given else f"{verb} {tag}".rstrip() + "\n"
    names = (re.sub(r"^Tables_in_.*|^Database$", "Name", name.partition("(")[0]) for name in table.columns)
    table = msgspec.structs.replace(table, columns=tuple(name if name.isidentifier() else "?column?" for name in names))
    widths, lines = _aligned(table, "")
    head = " | ".join(f"{name:^{width}}" for name, width in zip(table.columns, widths, strict=True))
    head = f" {head} \n{'+'.join('-' * (width + 2) for width in widths)}"
    body = "".join(f" {each.rstrip()}\n" for each in lines)
    if "A" in session.given:
        head = "|".join(table.columns)
        body = "".join("|".join("" if cell is None else str(cell) for cell in row) + "\n" for row in table.rows)
    return body if "t" in session.given else f"{head}\n{body}({len(lines)} row{'s' * (len(lines) != 1)})\n\n"


def mongosh(session: Session) -> Program:
    """Connects to the server. Only the commands `ping` and `show dbs` are supported."""
    yield from session.send(None)
    script = session.given.get("eval", "")
    if session.given[""].endswith(".js"):
        raise NotSimulatedError("a script file", "Only `ping` and `show dbs` are.")
    if "username" in session.given:
        session.shell.processes.notice("MongoDB's users are not simulated, so the password is not checked")
    while line := script or (yield from session.line("test> ")):
        if MONGO_PING.search(line):
            yield Write(OUT, b"1\n" if ".ok" in line else b"{ ok: 1 }\n")
        elif re.match(r"show (dbs|databases)", line):
            yield Write(OUT, b"admin   40.00 KiB\nconfig  12.00 KiB\nlocal   40.00 KiB\n")
        elif "isWritablePrimary" in line or "ismaster" in line:
            yield Write(OUT, b"true\n")
        elif line.strip():
            session.shell.processes.notice("this command is not simulated: MongoDB keeps no data here")
            session.shell.skip(not_interpreted("mongosh"))
        if script:
            break
    return 0


def mysqladmin(session: Session) -> Program:
    """Checks whether the server is listening. Charts also use `status` and `version` for that."""
    command = session.given[""]
    if command not in ("ping", "status", "version"):
        raise NotSimulatedError(f"the command {command}".strip(), "Only `ping` is.")
    try:
        yield from session.send(None)
    except NotConnectedError:
        raise NotConnectedError(f"mysqladmin: connect to server at '{session.host}' failed") from None
    if command != "ping":
        session.shell.processes.notice(f"the output of `{command}` is not simulated; it is treated as `ping`")
    yield Write(OUT, b"mysqld is alive\n")
    return 0


def pg_isready(session: Session) -> Program:
    """Checks whether the server is listening."""
    code = 0
    try:
        yield from session.send(None, READY_SECONDS)
    except NotConnectedError:
        code = 2
    if "q" not in session.given:
        where = f"{session.given.get('host', '/var/run/postgresql')}:{session.port}"
        yield Write(OUT, f"{where} - {'no response' if code else 'accepting connections'}\n".encode())
    return code


MYSQL_VERSION = "{name}  Ver {version} for Linux on x86_64 (MySQL Community Server - GPL)"
KINDS = {  # By name: the client's options, its implementation and its version format.
    **dict.fromkeys(("redis-cli", "valkey-cli"), (REDIS, redis_cli, "{name} {version}")),
    "mysql": (MYSQL, sql, MYSQL_VERSION),
    "mysqladmin": (MYSQL, mysqladmin, MYSQL_VERSION),
    "mariadb": (MYSQL, sql, "{name} from {version}-MariaDB"),
    "mariadb-admin": (MYSQL, mysqladmin, "{name} from {version}-MariaDB"),
    "psql": (POSTGRES, sql, "{name} (PostgreSQL) {version}"),
    "pg_isready": (PG_ISREADY, pg_isready, "{name} (PostgreSQL) {version}"),
    **dict.fromkeys(("mongo", "mongosh"), (MONGO, mongosh, "2.5.9")),
}


def is_interactive(name: str, words: Sequence[str]) -> bool:
    """Whether a program is a client that reads commands from standard input."""
    if name not in KINDS or KINDS[name][1] in (mysqladmin, pg_isready):
        return False
    try:
        given = arguments_of(KINDS[name][0], words)
    except NotSimulatedError:
        return False
    has_command = KINDS[name][0] is REDIS and given[""]
    return not has_command and not {"command", "eval", "execute", "file", "l"} & set(given)


def _run(name: str, shell: Shell, words: Sequence[str]) -> Program:
    client, program, version = KINDS[name]
    if len(words) == 1 and words[0] in ("--version", "-V", "-v"):
        known = shell.environment.known
        yield Write(OUT, f"{version.format(name=name, version=known.version if known else '')}\n".encode())
        return 0
    try:
        return (yield from program(Session(client, shell, words)))
    except NotConnectedError as error:
        yield Write(ERR, f"{error}\n".encode())
        return client.code


CLIENTS: dict[str, Tool] = {name: partial(_run, name) for name in KINDS}
