"""DNS tools: BIND's `dig`, `host` and `nslookup`, busybox's `nslookup`, and `getent hosts`.

They use the search path differently. dig ignores it unless given `+search`. BIND's other tools, like most programs,
try it until a name exists. busybox ignores it for a name with a dot; otherwise it queries every search domain and
fails if any of them does not exist. So `nslookup web` prints the address but exits with 1, and `until nslookup web`
loops forever, except with busybox 1.28 and older.
Upstream: bin/dig of BIND, networking/nslookup.c of busybox. Not supported: multiple queries in dig, interactive use.
"""

import re
from collections.abc import Generator, Sequence
from typing import NamedTuple

from kubesim.api.image_names import short_name, split_image
from kubesim.api.traffic import Addresses, Record
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.known_images import known_image
from kubesim.containers.program import ERR, OUT, Effect, Lookup, Program, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.net_tools import is_address, look_up
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import options_of
from kubesim.sim.clock import date_of

TYPES = ("A", "AAAA", "ANY", "CNAME", "MX", "NS", "PTR", "SOA", "SRV", "TXT")
DIG_OPTIONS = (
    "-4", "+answer", "+ignore", "+noall", "+nocmd", "+nosearch", "+notcp", "+retry", "+search", "+short", "+tcp",
    "+time", "+timeout", "+tries",
)  # fmt: skip
NSLOOKUP_TYPES = ("-type", "-querytype", "-query", "-q", "-ty")
BUSYBOX_USAGE = (
    "BusyBox v1.37.0 multi-call binary.\n\nUsage: nslookup [-type=QUERY_TYPE] [-debug] HOST [DNS_SERVER]\n\n"
    "Query DNS about HOST\n"
)
SILENCE = ";; connection timed out; no servers could be reached\n"
LAST_OF_LIBC = (1, 28)  # Up to this version, busybox nslookup uses getaddrinfo.
COLUMNS = (24, 32, 40, 48)  # Where dig prints the TTL, the class, the type and the data.
HEADER_BYTES = 12
RECORD_BYTES = 12
OPTIONS_BYTES = 23
NSLOOKUP_WORDS = {"CNAME": "canonical name", "NS": "nameserver", "PTR": "name", "SRV": "service", "TXT": "text"}
HOST_WORDS = {"A": "has address", "CNAME": "is an alias for", "NS": "name server", "PTR": "domain name pointer",
              "TXT": "descriptive text"}  # fmt: skip
CODES = {"SERVFAIL": 2, "NXDOMAIN": 3, "REFUSED": 5}
Asking = Generator[Effect, bytes | None, Addresses]


def query_dns(shell: Shell, name: str, type_: str, server: str, *, search: bool) -> Asking:
    """Queries a DNS server for one name; "" is the server in /etc/resolv.conf."""
    environment = shell.environment
    asked = name if search or name.endswith(".") else f"{name}."
    wanted = Lookup(
        asked, environment.pod_ip, environment.namespace, type=type_, asks_cluster=environment.asks_cluster,
        server=server, searches=environment.resolver.searches, dots=environment.dots, is_query=True,
    )  # fmt: skip
    yield wanted
    return wanted.found or Addresses(reason="timeout")


def server_of(environment: ContainerEnvironment) -> str:
    """The first DNS server of /etc/resolv.conf."""
    return next(iter(environment.resolver.servers), "127.0.0.1")


def reversed_name(address: str) -> str:
    """10.96.0.1 → 1.0.96.10.in-addr.arpa."""
    return ".".join([*reversed(address.split(".")), "in-addr.arpa"])


# -- dig --------------------------------------------------------------------------------------------------


class Question(NamedTuple):
    """The query that the arguments of dig or host describe."""

    name: str
    type: str  # "" if it is not specified.
    server: str
    options: frozenset[str]


def question_of(words: Sequence[str]) -> Question:
    """Parses `@SERVER`, `-t TYPE`, `-x ADDRESS`, a type, a name and `+options`, in any order."""
    name = ""
    type_ = ""
    server = ""
    queue = list(words)
    while queue:
        word = queue.pop(0)
        if word == "-x" and queue:
            name = reversed_name(queue.pop(0))
            type_ = "PTR"
        elif word == "-q" and queue:
            name = queue.pop(0)
        elif word == "-t" and queue:
            type_ = queue.pop(0)
        elif word.startswith("@"):
            server = word[1:]
        elif word.upper() in TYPES:
            type_ = word
        elif word.startswith(("+", "-")):
            if word.partition("=")[0] not in DIG_OPTIONS:
                raise NotSimulatedError(f"the option {word}")
        elif word.upper() != "IN":
            name = word
    options = frozenset(word.lstrip("+") for word in words if word.startswith("+"))
    return Question(name or ".", type_.upper(), server, options)


def dig(shell: Shell, words: Sequence[str]) -> Program:
    """Sends one DNS query and prints the response."""
    question = question_of(words)
    type_ = question.type or "A"
    options = question.options
    server, problem = yield from _address_of(shell, question.server)
    if problem:
        yield Write(OUT, f"dig: couldn't get address for '{question.server}': not found\n".encode())
        return 10
    found = yield from query_dns(shell, question.name, type_, server, search="search" in options)
    server = server or server_of(shell.environment)
    if found.reason == "timeout":
        yield Write(
            OUT, f";; communications error to {server}#53: timed out\n;; no servers could be reached\n".encode()
        )
        return 9
    if "short" in options:
        yield Write(OUT, "".join(f"{record.data}\n" for record in found.records).encode())
    elif "noall" in options:
        yield Write(OUT, "".join(map(_line, found.records)).encode() if "answer" in options else b"")
    else:
        yield Write(OUT, _dig_text(shell, words, found.full_name or question.name, type_, server, found).encode())
    return 0


def _dig_text(shell: Shell, words: Sequence[str], name: str, type_: str, server: str, found: Addresses) -> str:
    full = f"{name.rstrip('.')}."
    sections = {"ANSWER": found.records, "AUTHORITY": found.authority, "ADDITIONAL": found.additional}
    records = [record for section in sections.values() for record in section]
    size = HEADER_BYTES + len(full) + 5 + OPTIONS_BYTES + sum(RECORD_BYTES + len(each.data) for each in records)
    moment = date_of(shell.unix_ns())
    local = (
        ";; WARNING: .local is reserved for Multicast DNS\n"
        ";; You are currently testing what happens when an mDNS query is leaked to DNS\n"
    )
    return (
        f"\n; <<>> DiG 9.20.15 <<>> {' '.join(words)}\n;; global options: +cmd\n;; Got answer:\n"
        f"{local if full.endswith('.local.') else ''}"
        f";; ->>HEADER<<- opcode: QUERY, status: {found.reason or 'NOERROR'}, id: 4711\n"
        f";; flags: qr {'aa rd' if found.is_authoritative else 'rd ra'}; QUERY: 1, ANSWER: {len(found.records)}, "
        f"AUTHORITY: {len(found.authority)}, ADDITIONAL: {len(found.additional) + 1}\n"
        f"{';; WARNING: recursion requested but not available' + chr(10) if found.is_authoritative else ''}\n"
        ";; OPT PSEUDOSECTION:\n; EDNS: version: 0, flags:; udp: 1232\n"
        f";; QUESTION SECTION:\n{_columns(f';{full}', '', 'IN', type_)}\n\n"
        + "".join(f";; {name} SECTION:\n{''.join(map(_line, each))}\n" for name, each in sections.items() if each)
        + f";; Query time: 1 msec\n;; SERVER: {server}#53({server}) (UDP)\n"
        f";; WHEN: {moment:%a %b %d %H:%M:%S UTC %Y}\n;; MSG SIZE  rcvd: {size}\n\n"
    )


def _line(record: Record) -> str:
    return _columns(f"{record.name}.", str(record.ttl_seconds), "IN", record.type, record.data) + "\n"


def _columns(*texts: str) -> str:
    """Aligns fields to dig's columns with tabs. A field that is too long is followed by one space."""
    line = texts[0]
    place = len(texts[0])
    for column, text in zip(COLUMNS, texts[1:], strict=False):
        if not text:
            continue
        line += "\t" * -((place - column) // 8) if place < column else " "
        place = max(place + 1, column) + len(text)
        line += text
    return line


def _address_of(shell: Shell, server: str) -> Generator[Effect, bytes | None, tuple[str, bool]]:
    """Resolves a DNS server given by name or address; also returns whether the lookup failed."""
    if not server or is_address(server):
        return server, False
    found = yield from look_up(shell, server)
    return next(iter(found.addresses), ""), not found.addresses


# -- host, and nslookup of BIND -------------------------------------------------------------------------------


def host(shell: Shell, words: Sequence[str]) -> Program:
    """`host [-t TYPE] NAME [SERVER]`."""
    options = options_of(words, "4t:W:")
    others = options.words
    type_ = options.get("t").upper()
    if not 0 < len(others) <= 2:
        yield Write(ERR, b"Usage: host [-aCdilrTvVw] [-c class] [-N ndots] [-t type] [-W time]\n")
        return 1
    name = others[0]
    server = others[1] if len(others) > 1 else ""
    if is_address(name):
        name = reversed_name(name)
        type_ = type_ or "PTR"
    found = yield from query_dns(shell, name, type_ or "A", server, search=True)
    if found.reason == "timeout":
        yield Write(OUT, SILENCE.encode())
        return 1
    text = f"Using domain server:\nName: {server}\nAddress: {server}#53\nAliases: \n\n" if server else ""
    if found.reason:
        text += f"Host {name} not found: {CODES.get(found.reason, 2)}({found.reason})\n"
    elif not found.records and type_:
        text += f"{name} has no {type_} record\n"
    text += "".join(
        f"{each.name} {HOST_WORDS.get(each.type, f'has {each.type} record')} {each.data}\n" for each in found.records
    )
    yield Write(OUT, text.encode())
    return 1 if found.reason else 0


def nslookup(shell: Shell, words: Sequence[str]) -> Program:
    """Runs the variant of nslookup that the container's image has: busybox or BIND."""
    options = dict(word.partition("=")[::2] for word in words if word.startswith("-"))
    others = [word for word in words if not word.startswith("-")]
    if unknown := [name for name in options if name not in (*NSLOOKUP_TYPES, "-retry", "-timeout")]:
        raise NotSimulatedError(f"the option {unknown[0]}")
    type_ = next((value.upper() for name, value in options.items() if name in NSLOOKUP_TYPES), "")
    version = _busybox_version(shell.environment.image)
    if version is None:
        return (yield from _bind_nslookup(shell, others, type_))
    if not 0 < len(others) <= 2:
        yield Write(ERR, BUSYBOX_USAGE.encode())
        return 1
    if type_ and type_ not in TYPES:
        yield Write(ERR, f'nslookup: invalid query type "{type_}"\n'.encode())
        return 1
    if version <= LAST_OF_LIBC:
        return (yield from _old_busybox_nslookup(shell, *others))
    return (yield from _busybox_nslookup(shell, type_, *others))


def _busybox_version(image: str) -> tuple[int, int] | None:
    """The version of busybox whose nslookup an image has; None if it has BIND's."""
    known = known_image(image) if image else None
    if known is None or known.base in ("debian", "redhat") or {"dig", "host"} & set(known.programs):
        return None
    match = re.match(r":(\d+)\.(\d+)", split_image(image)[2]) if short_name(image) == "busybox" else None
    return (int(match[1]), int(match[2])) if match else (1, 37)


def _bind_nslookup(shell: Shell, others: Sequence[str], type_: str) -> Program:
    if not others:
        raise NotSimulatedError("the interactive mode")
    name = others[0]
    server = others[1] if len(others) > 1 else ""
    if is_address(name):
        name = reversed_name(name)
        type_ = type_ or "PTR"
    found = yield from query_dns(shell, name, type_ or "A", server, search=True)
    if found.reason == "timeout":
        yield Write(OUT, f"{SILENCE}\n".encode())
        return 1
    server = server or server_of(shell.environment)
    text = f"Server:\t\t{server}\nAddress:\t{server}#53\n\n"
    if found.reason:
        text += f"** server can't find {name}: {found.reason}\n"
    else:
        text += "" if found.is_authoritative else "Non-authoritative answer:\n"
        text += "".join(map(_format_record, found.records)) or f"*** Can't find {name}: No answer\n"
    yield Write(OUT, f"{text}\n".encode())
    return 1 if found.reason else 0


def _format_record(record: Record, *, dot: str = ".") -> str:
    """Formats a record for nslookup. busybox omits the trailing dot of a name."""
    if record.type in ("A", "AAAA"):
        return f"Name:\t{record.name}\nAddress: {record.data}\n"
    data = record.data if dot or record.type == "TXT" else record.data.rstrip(".")
    if record.type == "SOA":
        parts = dict(zip(("origin", "mail addr", "serial", "refresh", "retry", "expire", "minimum"), data.split(),
                         strict=False))  # fmt: skip
        return f"{record.name}\n" + "".join(f"\t{name} = {value.rstrip('.')}\n" for name, value in parts.items())
    return f"{record.name}\t{NSLOOKUP_WORDS.get(record.type, record.type.lower())} = {data}\n"


# -- nslookup of busybox ------------------------------------------------------------------------------------


def _busybox_nslookup(shell: Shell, type_: str, name: str, server: str = "") -> Program:
    types = [type_] if type_ else ["A", "AAAA"]
    if not type_ and is_address(name):
        name = reversed_name(name)
        types = ["PTR"]
    searches = () if "." in name else shell.environment.searches
    text = f"Server:\t\t{server or server_of(shell.environment)}\n"
    code = 0
    text += f"Address:\t{server or server_of(shell.environment)}:53\n\n"
    for each in types:
        for full in [f"{name}.{suffix}" for suffix in searches] or [name]:
            found = yield from query_dns(shell, full, each, server, search=False)
            if found.reason == "timeout":
                yield Write(OUT, f"{SILENCE}\n".encode())
                return 1
            if found.reason:
                text = f"{text}** server can't find {full}: {found.reason}\n\n"
                code = 1
                continue
            text += "" if found.is_authoritative else "Non-authoritative answer:\n"
            text += "".join(_format_record(record, dot="") for record in found.records) + "\n"
    yield Write(OUT, text.encode())
    return code


def _old_busybox_nslookup(shell: Shell, name: str, server: str = "") -> Program:
    """nslookup of busybox up to 1.28, which uses the system resolver and reverse-resolves each address."""
    server = server or server_of(shell.environment)
    text = f"Server:    {server}\nAddress 1: {(yield from _with_name(shell, server))}\n\n"
    found = yield from look_up(shell, name)
    if not found.addresses:
        yield Write(OUT, text.encode())
        yield Write(ERR, f"nslookup: can't resolve '{name}'\n".encode())
        return 1
    text += f"Name:      {name}\n"
    for number, address in enumerate(found.addresses, 1):
        text += f"Address {number}: {(yield from _with_name(shell, address))}\n"
    yield Write(OUT, text.encode())
    return 0


def _with_name(shell: Shell, address: str) -> Generator[Effect, bytes | None, str]:
    found = yield from query_dns(shell, reversed_name(address), "PTR", "", search=False)
    return " ".join([address, *(record.data.rstrip(".") for record in found.records[:1])])


def getent(shell: Shell, words: Sequence[str]) -> Program:
    """`getent hosts NAME`: resolves a name as programs that use the C library do."""
    if len(words) != 2 or words[0] not in ("hosts", "ahosts", "ahostsv4"):
        raise NotSimulatedError("this lookup", "It supports only `getent hosts NAME`.")
    found = yield from look_up(shell, words[1])
    if not found.addresses:
        return 2
    lines = [f"{address:<15} {found.full_name or words[1]}\n" for address in found.addresses]
    yield Write(OUT, "".join(lines).encode())
    return 0
